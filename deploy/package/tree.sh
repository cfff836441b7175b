#!/usr/bin/env bash
# Lays out a folder as Apache Kafka's download is: bin/ with its tools' names, and config/.   tree.sh PROGRAM FOLDER
set -euo pipefail
mkdir -p "$2/bin" "$2/config"
install -m 755 "$1" "$2/bin/skiff"
for name in $(sed -n 's/^KAFKA_NAME("\([^"]*\)".*/\1/p' "$(dirname "$0")/../../broker/cli/kafka_names.def"); do
  ln -sf skiff "$2/bin/$name"
  ln -sf skiff "$2/bin/$name.sh"
done
