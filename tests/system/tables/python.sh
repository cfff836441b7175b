#!/usr/bin/env bash
# The interpreter of the tests in this folder: the Python that has pyiceberg.
venv=${XDG_CACHE_HOME:-~/.cache}/skiff/linters/iceberg
if [[ ! -f $venv/installed ]]; then
  echo "1..0 # SKIP $(basename "$1" .py): pyiceberg is not installed (deploy/deps.sh tests)"
  exit 0
fi
PYTHONPATH=tests/support:tests/compat:tests/system/console no_proxy=127.0.0.1 exec "$venv/bin/python3" -B "$@"
