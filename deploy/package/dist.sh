#!/usr/bin/env bash
# `make dist`: an archive of what `make install` puts below /, one that is laid out as Kafka's download, and one of the source of the last commit.
. deploy/package/stage.sh

name=skiff-$version-linux-$ARCH
DESTDIR=$stage/$name PREFIX=/usr/local SYSCONFDIR=/etc deploy/package/install.sh "$stage/skiff"
# Unpacking a newer archive must not replace the config of a node.
mv "$stage/$name/etc/skiff/server.properties"{,.example}
rm -f "$out"/skiff-*-{"linux-$ARCH","tree-$ARCH",source}.tar.gz
pack -C "$stage" -czf "$out/$name.tar.gz" "$name"
echo "$out/$name.tar.gz"

deploy/package/tree.sh "$stage/skiff" "$stage/skiff-$version"
install -m 644 LICENSE README.md docs/operate/install.md "$stage/skiff-$version"
pack -C "$stage" -czf "$out/skiff-$version-tree-$ARCH.tar.gz" "skiff-$version"
echo "$out/skiff-$version-tree-$ARCH.tar.gz"

[[ -e .git ]] || { echo "no archive of the source: this is not a git clone" >&2; exit 0; }
git diff --quiet HEAD || echo "the archive of the source lacks your uncommitted changes" >&2
git archive --prefix="skiff-$version/" -o "$out/skiff-$version-source.tar.gz" HEAD
echo "$out/skiff-$version-source.tar.gz"
