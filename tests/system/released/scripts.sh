#!/usr/bin/env bash
# scripts.sh SCRIPT [ARGUMENT...]: runs a test of release f6ffa4a2, from that commit, on today's program and packages.
# The tests stand for the scripts that users have written. scripts.patch has each line that must differ, with its reason.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
git -C "$root" cat-file -e 'f6ffa4a2^{commit}' 2>/dev/null ||
  skip_all "git does not know commit f6ffa4a2 here (a shallow clone, or no clone)"

# Without the transcripts, tests/compat/tutorial runs only the examples of the manual.
unpack() {
  git -C "$root" archive f6ffa4a2 | tar -x --exclude='*.transcript' &&
    GIT_CEILING_DIRECTORIES=${work%/*} git apply --unidiff-zero "$root/tests/system/released/scripts.patch"
}
# Hard links, because some tests run in namespaces that show only their own tree.
add_programs() {
  mkdir -p build/release && find "$tools" -maxdepth 1 -type f -perm -u+x -exec ln -t build/release {} + && cp -al "$root/build/kafka" build
}
# The manual installs them by their version. Today's lib.sh also takes packages whose program is not static.
add_packages() {
  local version
  version=$("$built_skiff" --version | grep -oP '^skiff \K[^+ ]+') && sed -i "s/0\.2\.0/$version/g" docs/use/testing.md &&
    ln -s "$root/build/dist" build && cp "$root/tests/system/packages/lib.sh" tests/system/packages
}

cd "$work" || exit 1
must "the release is unpacked" unpack
must "and gets today's programs" add_programs
[[ $1 != */packages/* ]] || must "and packages" add_packages
TEST_SUFFIX='' "$@" || failures=1
