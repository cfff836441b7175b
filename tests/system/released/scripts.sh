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
remove_what_has_changed() { sed -i '/topic apply -b {DEAD} -odd/d' tests/system/cli/grammar.py; }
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
remove_what_has_changed
must "and gets today's programs" add_programs
[[ $1 != */packages/* ]] || must "and packages" add_packages
TEST_SUFFIX='' "$@" || failures=1
