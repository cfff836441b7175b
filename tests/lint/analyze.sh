#!/bin/bash
# Static analysis of one file: what a tool finds is an error.
#   analyze.sh FILE STAMP      lists in STAMP.d the headers that it read
set -u -o pipefail
file=$1 stamp=$2 bad=0
folder=${file%/*}
flags=(-std=c23 -D_GNU_SOURCE "-Ibuild/inc/${folder//\//.}" -Ibuild/gen)

gcc "${flags[@]}" -O1 -M -MP -MT "$stamp" -MF "$stamp.d" "$file" || exit 1

analyzer=(-fanalyzer -Wno-analyzer-malloc-leak -Wno-analyzer-use-of-uninitialized-value)
# This checker takes the head of an empty list on the stack for an item, and then reports what is read through CONTAINER_OF.
analyzer+=(-Wno-analyzer-out-of-bounds)
# This one reports each dup2() onto stdin, stdout or stderr, although those descriptors are meant to stay open.
analyzer+=(-Wno-analyzer-fd-leak)
gcc "${flags[@]}" -O1 "${analyzer[@]}" -Werror -c -o /dev/null "$file" || bad=1
clang-tidy-22 --quiet "$file" -- "${flags[@]}" 2>/dev/null || bad=1
cppcheck --quiet --std=c11 --enable=warning,portability --inline-suppr --error-exitcode=1 --suppress=missingIncludeSystem \
  --suppress=unknownMacro --suppress=normalCheckLevelMaxBranches -I. -Ibuild/gen "$file" || bad=1
exit "$bad"
