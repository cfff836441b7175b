#!/bin/bash
# tests/INVARIANTS.md agrees with the code: each id that stands anywhere is explained there, and is used by a test that the page names.
set -u
cd "$(dirname "$0")/../.." || exit 2
page=tests/INVARIANTS.md
bad=0
check() { # WHAT WRONG: what is wrong, or nothing
  if [ -z "$2" ]; then echo "ok - $1"; else echo "not ok - $1; not so:" $2; bad=1; fi
}

ids=$(sed -nE 's/^\| ([A-Z]+-[A-Z0-9]+) \|.*/\1/p' $page)
check "$page explains each id once" "$(sort <<<"$ids" | uniq -d)"

# Letters that begin an id. A-Z is a range of letters, J-XX an option of Java, T-010 a tutorial.
letters=$(sed 's/-.*//' <<<"$ids" | sort -u | paste -sd'|')
used=$(tests/lint/files.sh '*.[ch]' '*.md' '*.sh' '*.txt' '*.def' '*.kmsg' '*.proto' '*.mk' Makefile | grep -vxF "$page" |
  xargs grep -ohwE "($letters)-[A-Z0-9]+" | sort -u | grep -vxE 'A-Z0?|J-XX|T-0[0-9]*|P-(256|384|521)')
if [ -n "$used" ]; then
  check "$page explains every id that code, docs and tests use" "$(grep -vxF "$ids" <<<"$used")"
else
  echo "ok - $page explains every id that code, docs and tests use # SKIP git lists no file that uses one"
fi

# A test uses an id by naming it, or by a name that begins with it: q_ack_... for Q-ACK.
unused=$(while IFS='|' read -r _ id _ _ tests _; do
  id=${id// /}
  name=${id//-/_}
  files=$(grep -oE 'tests/[A-Za-z0-9_./-]+' <<<"$tests")
  [ -n "$files" ] && grep -qsE "\b$id\b|\b${name,,}_" $files || echo "$id"
done < <(grep -E '^\| [A-Z]+-[A-Z0-9]+ \|' $page))
check "a test that $page names uses the id" "$unused"

missing=$(grep -oE '`[a-z]+/[A-Za-z0-9_./-]+`' $page | tr -d '`' | sort -u | while read -r path; do [ -e "$path" ] || echo "$path"; done)
check "every file that $page names exists" "$missing"
exit "$bad"
