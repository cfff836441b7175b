#!/bin/sh
# Prints the first compiler that can build Skiff, among the arguments or else among the usual names. Fails if there is none.
[ $# -gt 0 ] || set -- gcc gcc-16 clang-22 clang
for compiler; do
  if printf '#if __GNUC__ < 16 && __clang_major__ < 22\n#error\n#endif\n' | $compiler -E - >/dev/null 2>&1; then
    echo "$compiler"
    exit 0
  fi
done
exit 1
