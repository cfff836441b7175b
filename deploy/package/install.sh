#!/usr/bin/env bash
# The one list of installed files, for `make install`, the archive and the Debian package. Runs at the top of the source tree.
#
#   DESTDIR=... PREFIX=... SYSCONFDIR=... install.sh PROGRAM     installs; a config that is there stays as it is
#   DESTDIR=... PREFIX=... SYSCONFDIR=... install.sh --remove    removes everything but the config and changed samples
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

# The manual is installed without the sources: a link to a source file becomes its path in words.
put_page() { # SOURCE PATH
  put 644 "$1" "$2"
  [[ $program == --remove || $1 != *.md ]] ||
    sed -i -zE 's,\[([^]]*)\]\((\.\./)*((broker|common|controller|deploy|proto|tests)/[^)]*)\),\1 (\3 in the sources),g' "$DESTDIR$2"
}

put_link() { # TARGET PATH; what another program has put there stays
  if [[ $program == --remove ]]; then
    [[ $(readlink "$DESTDIR$2") != "$1" ]] || rm "$DESTDIR$2"
  elif [[ ! -e $DESTDIR$2 && ! -L $DESTDIR$2 ]]; then
    mkdir -p "$DESTDIR${2%/*}"
    ln -s "$1" "$DESTDIR$2"
  fi
}

put_unless_changed() { # MODE SOURCE PATH
  if [[ ! -e $DESTDIR$3 ]] || cmp -s "$2" "$DESTDIR$3"; then put "$@"; fi
}

# A PREFIX of Skiff's own is laid out as Kafka's download. In a shared one that tree is lib/skiff, so that it hides no tool of Kafka.
put_tree() {
  local tree=$PREFIX samples=$PREFIX/config file
  if [[ $PREFIX =~ ^(/usr|/usr/local|)$ ]]; then
    tree=$PREFIX/lib/skiff samples=$SYSCONFDIR/skiff/samples
    put_link ../../../bin/skiff "$tree/bin/skiff"
    put_link "$samples" "$tree/config"
  fi
  model=$(mktemp -d)
  trap 'rm -rf "$model"' EXIT
  deploy/package/tree.sh /dev/null "$model"
  rm "$model/bin/skiff"
  for file in "$model"/bin/*; do
    if [[ -L $file ]]; then put_link "$(readlink "$file")" "$tree/bin/${file##*/}"; else put 755 "$file" "$tree/bin/${file##*/}"; fi
    [[ $file != *.sh || ! -L $file ]] || put_link skiff "$PREFIX/share/bash-completion/completions/${file##*/}"
  done
  find "$model/config" -type f -printf '%P\n' | while read -r file; do put_unless_changed 644 "$model/config/$file" "$samples/$file"; done
  [[ $program != --remove ]] || rmdir "$DESTDIR$samples"{/kraft,} "$DESTDIR$PREFIX/lib/skiff"{/bin,} 2>/dev/null || true
}

put 755 "$program" "$PREFIX/bin/skiff"
put_with_paths 644 deploy/package/skiff.1 "$PREFIX/share/man/man1/skiff.1"
put_with_paths 644 deploy/systemd/skiff.service "$PREFIX/lib/systemd/system/skiff.service"
put 644 deploy/systemd/sysusers.conf "$PREFIX/lib/sysusers.d/skiff.conf"
put_with_paths 755 deploy/sysv/skiff "$SYSCONFDIR/init.d/skiff"
put 644 deploy/sysv/logrotate.conf "$SYSCONFDIR/logrotate.d/skiff"
put_with_paths 644 deploy/package/completion/skiff "$PREFIX/share/bash-completion/completions/skiff"
[[ $PREFIX == /usr ]] && zsh_folder=vendor-completions || zsh_folder=site-functions
put_with_paths 644 deploy/package/completion/_skiff "$PREFIX/share/zsh/$zsh_folder/_skiff"
put_with_paths 644 deploy/package/completion/skiff.fish "$PREFIX/share/fish/vendor_completions.d/skiff.fish"
put_tree
# `service kafka start`, unless the machine has such a service. What is staged for another machine cannot know that.
if [[ $program == --remove || (-z $DESTDIR && ! -e $SYSCONFDIR/init.d/kafka && -z $(systemctl cat kafka 2>/dev/null)) ]]; then
  put_unless_changed 755 deploy/sysv/kafka "$SYSCONFDIR/init.d/kafka"
  put_unless_changed 644 deploy/systemd/kafka.service "$PREFIX/lib/systemd/system/kafka.service"
fi
for page in LICENSE deploy/monitoring/{alerts.yml,*.json}; do put 644 "$page" "$PREFIX/share/doc/skiff/${page##*/}"; done
for page in README.md docs/*.md docs/*/*; do put_page "$page" "$PREFIX/share/doc/skiff/$page"; done

config=$SYSCONFDIR/skiff/server.properties
if [[ $program == --remove ]]; then
  rmdir "$DESTDIR$PREFIX/share/doc/skiff"{/docs/*,/docs,} 2>/dev/null || true
elif [[ ! -e $DESTDIR$config ]]; then
  put_with_paths 644 deploy/package/server.properties "$config"
fi
