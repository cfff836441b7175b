#!/bin/bash
# Static analysis of one file: what a tool finds is an error.
#   analyze.sh FILE STAMP TOOL...      gcc always runs, and lists in STAMP.d the headers that it read
set -u
file=$1 stamp=$2 bad=0
folder=${file%/*}
flags=(-std=c17 -D_GNU_SOURCE "-Ibuild/inc/${folder//\//.}" -Ibuild/gen)

gcc "${flags[@]}" -O1 -fanalyzer -Wno-analyzer-malloc-leak -Wno-analyzer-use-of-uninitialized-value -Werror \
  -MMD -MP -MT "$stamp" -MF "$stamp.d" -c -o /dev/null "$file" || bad=1
for tool in "${@:3}"; do
  case $tool in
    clang-tidy) clang-tidy --quiet "$file" -- "${flags[@]}" 2>/dev/null ;;
    cppcheck)
      cppcheck --quiet --std=c11 --enable=warning,portability --inline-suppr --error-exitcode=1 --suppress=missingIncludeSystem \
        --suppress=unknownMacro --suppress=normalCheckLevelMaxBranches -I. -Ibuild/gen "$file"
      ;;
  esac || bad=1
done
exit "$bad"
