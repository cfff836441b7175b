#!/usr/bin/env bash
# The last commit runs the README's demo, builds and packs in a fresh clone, and in the source archive that this clone makes.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
[[ -e $root/.git ]] || skip_all "this is not a git clone"
command -v dpkg-shlibdeps >/dev/null || skip_all "dpkg-dev is not installed"

must "git clone" git clone --quiet "$root" "$work/source"
must "the README's make demo in the clone" env -C "$work/source" -u MAKEFLAGS -u PYTHONPATH bash -ec "$(page_block README.md 'make demo')"
for goal in deb install; do
  must "the manual's make $goal in the clone" build_with "$work/source" "$(page_block docs/operate/install.md "make $goal")" DESTDIR="$work/of-clone"
done
must "make image in the clone" quiet_make -C "$work/source" image
prints_nothing "git sees no new file" git -C "$work/source" status --short
mv "$work/source/build/"{dist,release-profile} "$work"
check_image_size "$work"/dist/*-image-*.tar
rm -rf "$work/source" && mkdir "$work/source" # the same path, which goes into the program's build id
tar -C "$work/source" --strip-components=1 -xf "$work"/dist/*-source.tar.gz
mkdir "$work/source/build" && mv "$work/release-profile" "$work/source/build"
must "make install deb in the source archive, with that profile" quiet_make -C "$work/source" install deb PGO=reuse DESTDIR="$work/of-archive"
check "both packages are the same, byte for byte" cmp "$work"/dist/*.deb "$work"/source/build/dist/*.deb
rm -rf "$work/source"

start_node "$work/of-clone/usr/local/bin/skiff"
check "without its source the program takes records" produce "$address"
check "and gives them back" has_records "$address"
stop_node
