#!/usr/bin/env bash
# The one list of installed files, for `make install`, the archive and the Debian package. Runs at the top of the source tree.
#
#   DESTDIR=... PREFIX=... SYSCONFDIR=... install.sh PROGRAM     installs; a config that is there stays as it is
#   DESTDIR=... PREFIX=... SYSCONFDIR=... install.sh --remove    removes everything but the config
set -euo pipefail
program=$1 PREFIX=${PREFIX%/}

for path in "$PREFIX/" "$SYSCONFDIR"; do
  [[ $path =~ ^/[[:alnum:]/._+@-]*$ ]] ||
    { echo "$path: PREFIX and SYSCONFDIR go into the service files: give absolute paths of letters, digits and /._+@-" >&2; exit 1; }
done

put() { # MODE SOURCE PATH
  if [[ $program == --remove ]]; then rm -f "$DESTDIR$3"; else install -D -m "$1" "$2" "$DESTDIR$3"; fi
}

put_with_paths() { # MODE SOURCE PATH; the source has the paths of the Debian package
  put "$@"
  [[ $program == --remove ]] || sed -i -E "s,/usr/(bin|share/doc)/skiff,$PREFIX/\1/skiff,; s,/etc/skiff/,$SYSCONFDIR/skiff/," "$DESTDIR$3"
}

put 755 "$program" "$PREFIX/bin/skiff"
put_with_paths 644 deploy/package/skiff.1 "$PREFIX/share/man/man1/skiff.1"
put_with_paths 644 deploy/systemd/skiff.service "$PREFIX/lib/systemd/system/skiff.service"
put 644 deploy/systemd/sysusers.conf "$PREFIX/lib/sysusers.d/skiff.conf"
put_with_paths 755 deploy/sysv/skiff "$SYSCONFDIR/init.d/skiff"
put 644 deploy/sysv/logrotate.conf "$SYSCONFDIR/logrotate.d/skiff"
for page in LICENSE docs/*.md; do put 644 "$page" "$PREFIX/share/doc/skiff/${page##*/}"; done

config=$SYSCONFDIR/skiff/server.properties
if [[ $program == --remove ]]; then
  rmdir "$DESTDIR$PREFIX/share/doc/skiff" 2>/dev/null || true
elif [[ ! -e $DESTDIR$config ]]; then
  put_with_paths 644 deploy/package/server.properties "$config"
fi
