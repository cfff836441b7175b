#!/bin/bash
# Every file and function that a page names exists. TAP.
set -u
cd "$(dirname "$0")/../.." || exit 2

pages=$(tests/lint/files.sh '*.md')
[ -n "$pages" ] || { echo "1..0 # SKIP docs: git lists no pages"; exit; }

missing=$(grep -ohE '`(common|proto|controller|broker|tests|deploy|docs)/[A-Za-z0-9_./-]*`' $pages | tr -d '`' | sort -u |
  while read -r path; do [ -e "$path" ] || echo "$path"; done)
if [ -z "$missing" ]; then echo "ok - every file that the docs name exists"; else echo "not ok - the docs name files that are not there:" $missing; fi

# x_ stands for any module.
missing=$(grep -ohE '`[a-z][a-z0-9_]*\(\)`' $pages | tr -d '`()' | sort -u |
  while read -r name; do [[ $name == x_* ]] || grep -rqwF "$name" common proto controller broker tests || echo "$name()"; done)
if [ -z "$missing" ]; then echo "ok - every function that the docs name exists"; else echo "not ok - the docs name functions that are not there:" $missing; fi
