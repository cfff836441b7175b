#!/usr/bin/env bash
# Lays out a folder as Apache Kafka's download is: bin/ with its tools' names, and config/.   tree.sh PROGRAM FOLDER
# A config that is there stays as it is, because tutorials have their readers edit it.
set -euo pipefail
here=$(dirname "$0")
install -D -m 755 "$1" "$2/bin/skiff"
sed -n 's/^KAFKA_NAME("\([^"]*\)".*/\1\n\1.sh/p' "$here/../../broker/cli/kafka_names.def" | while read -r name; do
  [[ -L $2/bin/$name ]] || ln -sf skiff "$2/bin/$name"
done
for script in "$here"/bin/*.sh; do
  name=${script##*/}
  install -m 755 "$script" "$2/bin"
  ln -sf "$name" "$2/bin/${name%.sh}"
done
find -L "$here/config" -type f -printf '%P\n' | while read -r name; do
  [[ -e $2/config/$name ]] || install -D -m 644 "$here/config/$name" "$2/config/$name"
done
