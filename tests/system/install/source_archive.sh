#!/usr/bin/env bash
# computes
# The source archive of `make dist` runs the README's demo and the manual's commands, and gives the same package as this clone.
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
archive=$(built 'skiff-*-source.tar.gz')
[[ -n $archive && -e $root/build/release-profile/complete ]] || skip_all "it needs 'make dist deb' in a git clone"
unshare --mount true 2>/dev/null || skip_all "it needs root"

# The path of the source goes into the program's build id, so the archive is mounted over the clone.
in_archive() { # COMMANDS
  # shellcheck disable=SC2016 # for the inner shell
  env -u MAKEFLAGS -u PYTHONPATH PGO=reuse DESTDIR="$root/build/installed" \
    unshare --mount bash -ec 'mount --bind "$1" "$2"; cd "$2"; eval "$3"' bash "$work/source" "$root" "$1"
}
list_source() { env -C "$work/source" find . -path ./build -prune -o -print | sort; }

mkdir -p "$work/source/build"
tar -C "$work/source" --strip-components=1 -xf "$archive"
cp -r "$root/build/release-profile" "$work/source/build"
unpacked=$(list_source)

must "the README's make demo" in_archive "$(page_block README.md 'make demo')"
for goal in deb install; do
  must "the manual's make $goal" in_archive "$(page_block docs/operate/install.md "make $goal")"
done
same "all new files are in build" "$unpacked" "$(list_source)"
if git -C "$root" diff --quiet HEAD; then
  check "both packages are the same, byte for byte" cmp "$(built "skiff_*_$arch.deb")" "$work"/source/build/dist/*.deb
else
  skip "both packages are the same, byte for byte" "the clone has uncommitted changes"
fi
check_image_size "$(built "skiff-*-image-$arch.tar")"

mv "$work/source/build/installed" "$work"
rm -rf "$work/source"
start_node "$work/installed/usr/local/bin/skiff"
check "without its source the program takes records" produce "$address"
check "and gives them back" has_records "$address"
stop_node
