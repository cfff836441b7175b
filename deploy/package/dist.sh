#!/usr/bin/env bash
# `make dist`: an archive of what `make install` puts below /, and an archive of the source of the last commit.
. deploy/package/stage.sh

name=skiff-$version-linux-$ARCH
DESTDIR=$stage/$name PREFIX=/usr/local SYSCONFDIR=/etc deploy/package/install.sh "$stage/skiff"
# Unpacking a newer archive must not replace the config of a node.
mv "$stage/$name/etc/skiff/server.properties"{,.example}
rm -f "$out"/skiff-*-{"linux-$ARCH",source}.tar.gz
pack -C "$stage" -czf "$out/$name.tar.gz" "$name"
echo "$out/$name.tar.gz"

[[ -e .git ]] || { echo "no archive of the source: this is not a git clone" >&2; exit 0; }
git diff --quiet HEAD || echo "the archive of the source lacks your uncommitted changes" >&2
git archive --prefix="skiff-$version/" -o "$out/skiff-$version-source.tar.gz" HEAD
echo "$out/skiff-$version-source.tar.gz"
