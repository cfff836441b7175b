#!/usr/bin/env bash
# `make deb`: the Debian package. It replaces older ones for this architecture in the folder.
. deploy/package/stage.sh
command -v dpkg-shlibdeps >/dev/null || fail "dpkg-shlibdeps is missing: install dpkg-dev"

# Commit ids have no order. With the time in front of them, apt takes a later commit for an upgrade.
# A tilde sorts a prerelease before its release.
version=${RELEASE/-/\~}+$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)${COMMIT:+.$COMMIT}
tree=$stage/debian/tmp
docs=$tree/usr/share/doc/skiff
libraries=()
[[ -z $SYSROOT ]] || libraries=("-L$PWD/$SYSROOT/shlibs" "-l$PWD/$SYSROOT"{,/usr}"/lib/${TOOL_PREFIX%-}")

DESTDIR=$tree PREFIX=/usr SYSCONFDIR=/etc deploy/package/install.sh "$stage/skiff"
# Debian 12 wants units in /lib, later releases in /usr/lib.
if [[ $(pkg-config --variable=systemdsystemunitdir systemd 2>/dev/null) == /lib/* ]]; then
  mkdir "$tree/lib"
  mv "$tree/usr/lib/systemd" "$tree/lib"
fi
rm "$docs/LICENSE"
install -m 644 deploy/package/debian/copyright "$docs"
install -D -m 755 -t "$tree/usr/share/skiff" deploy/sysv/kafka # postinst copies these two, if the name is free
install -m 644 -t "$tree/usr/share/skiff" deploy/systemd/kafka.service
install -D -t "$tree/DEBIAN" deploy/package/debian/{postinst,prerm,postrm}
cp deploy/package/debian/control "$stage/debian"
tee "$docs/changelog" >"$stage/debian/changelog" <<END
skiff ($version) unstable; urgency=medium

  * Skiff $RELEASE${COMMIT:+, built from commit $COMMIT}.

 -- $(sed -n 's/^Maintainer: //p' "$stage/debian/control")  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
END
gzip -9n "$docs/changelog" "$tree/usr/share/man/man1/skiff.1"
(
  cd "$tree"
  find etc -type f -printf '/%p\n' | sort >DEBIAN/conffiles
  find . -type f ! -path './etc/*' ! -path './DEBIAN/*' -printf '%P\n' | sort | xargs md5sum >DEBIAN/md5sums
  cd "$stage"
  export DEB_HOST_ARCH=$ARCH
  dpkg-shlibdeps "${libraries[@]}" debian/tmp/usr/bin/skiff
  dpkg-gencontrol
)
rm -f "$out"/skiff_*_"$ARCH".deb
dpkg-deb --root-owner-group --build "$tree" "$out" >/dev/null
echo "$out/skiff_${version}_$ARCH.deb"
