#!/usr/bin/env bash
# scripts.sh SCRIPT [ARGUMENT...]: runs a test of the last release, from its commit, on today's program and packages.
# The tests stand for the scripts that users have written.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
git -C "$root" cat-file -e "$last_release^{commit}" 2>/dev/null ||
  skip_all "git does not know commit $last_release here (a shallow clone, or no clone)"

# Without the transcripts, tests/compat/tutorial runs only the examples of the manual.
unpack() { git -C "$root" archive "$last_release" | tar -x --exclude='*.transcript'; }
# docs/changelog.md announces each of these changes.
follow_the_changelog() {
  sed -i '/topic apply -b {DEAD} -odd/d' tests/system/cli/grammar.py
  # Without a terminal, these need --yes.
  sed -i -E '/^[$?] /s/(link (failover|follow) standby|(node|quorum) remove [0-9]|topic purge prices)/& --yes/' docs/{operate,use}/*.md
  sed -i -E 's/node remove 3/& --yes/' tests/system/nodes/add_and_drain.sh
  sed -i -E 's/ purge orders$/& --yes/' tests/system/cli/undelete.sh
  sed -i -E 's/says\("quorum remove 7/& --yes/' tests/system/cli/verbs.py
  sed -i -E '/a copy with a group is warned/d' tests/system/cli/records.py
  sed -i -E 's/default "log.[$]setting"/& --yes/' tests/system/backup/round_trip.sh
  # These count on Kafka's value of a default, or on the words of a message.
  sed -i -E '/^refuses/s/--config retention.ms=[0-9]/--config retention.by.arrival=false &/' tests/system/backup/round_trip.sh
  sed -i -E 's/^start_cluster 1$/& --set min.insync.replicas=1/' tests/system/process/check_config.sh
  sed -i -E 's/"schema.registry.max.bytes": 1_000_000/&, "delete.internal.topic.enable": "true"/' tests/system/registry/logins.py
  sed -i -E 's/never replaces a newer topic/already exists/' tests/system/cli/undelete.sh
  sed -i -E 's/(skiff.version +)9      9 /\110     10/' docs/operate/upgrade.md
}
# Hard links, because some tests run in namespaces that show only their own tree.
add_programs() {
  mkdir -p build/release && find "$tools" -maxdepth 1 -type f -perm -u+x -exec ln -t build/release {} + && cp -al "$root/build/kafka" build
}
# The manual installs them by their version.
add_packages() {
  local version
  version=$("$built_skiff" --version | grep -oP '^skiff \K[^+ ]+') && sed -i "s/0\.3\.0/$version/g" docs/use/testing.md &&
    ln -s "$root/build/dist" build
}

cd "$work" || exit 1
must "the release is unpacked" unpack
follow_the_changelog
must "and gets today's programs" add_programs
[[ $1 != */packages/* ]] || must "and packages" add_packages
TEST_SUFFIX='' "$@" || failures=1
