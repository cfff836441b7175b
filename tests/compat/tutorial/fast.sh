#!/usr/bin/env bash
# The transcripts of `make check`: those that need no Java.
command -v python3 >/dev/null || { echo "1..0 # SKIP tutorials: python3 is not installed"; exit 0; }
exec "$(dirname "$0")/run.py" --without-java
