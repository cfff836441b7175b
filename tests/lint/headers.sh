#!/bin/bash
# Every header compiles alone, seen from the layer it lives in.   headers.sh CC FLAGS
set -u
cc=$1 flags=$2 bad=0 n=0
layer() {
  case $1 in
    tests/*) echo tests ;; *) folder=${1%/*}; echo "${folder//\//.}" ;;
  esac
}
while read -r header; do
  n=$((n + 1))
  echo "#include \"$header\"" | $cc $flags -D_GNU_SOURCE -x c -fsyntax-only -Ibuild/inc/"$(layer "$header")" -Wno-pedantic -Ibuild/gen - || { echo "not self-sufficient: $header"; bad=1; }
done < <(tests/lint/files.sh 'common/*.h' 'proto/*.h' 'controller/*.h' 'broker/*.h' 'tests/*.h')
[ "$n" != 0 ] || { echo "headers: git lists no files"; exit 1; }
[ "$bad" = 0 ] && echo "headers: ok ($n)"
exit "$bad"
