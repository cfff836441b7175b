#!/bin/bash
# Static analysis of one file: what a tool finds is an error.
#   analyze.sh FILE STAMP TOOL...      gcc always runs, and lists in STAMP.d the headers that it read
#
# `make long` works in a fresh copy, which has no stamps. So the user's cache also remembers each clean result, under a checksum of the
# file, its headers, the rules and the tools' versions.
set -u -o pipefail
file=$1 stamp=$2 bad=0
folder=${file%/*}
flags=(-std=c23 -D_GNU_SOURCE "-Ibuild/inc/${folder//\//.}" -Ibuild/gen)
cache=${XDG_CACHE_HOME:-~/.cache}/skiff/analyzed

gcc "${flags[@]}" -O1 -M -MP -MT "$stamp" -MF "$stamp.d" "$file" || exit 1
mapfile -t headers < <(sed -n 's/:$//p' "$stamp.d" | grep -vxF "$stamp")
tools=("${@:3}")
checksum() { { sha256sum "$file" "${headers[@]}" .clang-tidy "$0" && for tool in gcc "${tools[@]}"; do "$tool" --version; done; } | sha256sum; }
before=$(checksum) || exit 1
clean=$cache/${before%% *}
[[ ! -e $clean ]] || exit 0

analyzer=(-fanalyzer -Wno-analyzer-malloc-leak -Wno-analyzer-use-of-uninitialized-value)
# This checker takes the head of an empty list on the stack for an item, and then reports what is read through CONTAINER_OF.
analyzer+=(-Wno-analyzer-out-of-bounds)
# This one reports each dup2() onto stdin, stdout or stderr, although those descriptors are meant to stay open.
analyzer+=(-Wno-analyzer-fd-leak)
gcc "${flags[@]}" -O1 "${analyzer[@]}" -Werror -c -o /dev/null "$file" || bad=1
for tool in "${tools[@]}"; do
  case $tool in
    clang-tidy) clang-tidy --quiet "$file" -- "${flags[@]}" 2>/dev/null ;;
    cppcheck)
      cppcheck --quiet --std=c11 --enable=warning,portability --inline-suppr --error-exitcode=1 --suppress=missingIncludeSystem \
        --suppress=unknownMacro --suppress=normalCheckLevelMaxBranches -I. -Ibuild/gen "$file"
      ;;
  esac || bad=1
done
# If the file was edited meanwhile, the tools may have seen another version.
if ((!bad)) && [[ $(checksum) == "$before" ]]; then mkdir -p "$cache" && : >"$clean"; fi
exit "$bad"
