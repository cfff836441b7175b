#!/usr/bin/env bash
# Counts the instructions that nodes run for a request and for a megabyte, with callgrind, and compares them with instructions.txt.
# The kernel's work is not in them. They hardly depend on what else the machine does, unless the nodes get so little CPU time that their
# timers and heartbeats add to each request.
# alone
#
#   tests/bench/instructions.sh [FOLDER]     keeps the profile of each case there, for callgrind_annotate
#
# SKIFF_SERVER=$PWD/build/release-optimized/skiff counts the program of packages, which has lower bounds.
profiles=${1:+$(realpath -m "$1")}
. "$(dirname "${BASH_SOURCE[0]}")/../support/rig.sh"
command -v valgrind >/dev/null || skip_all "valgrind is not installed"
[[ $(uname -m) == x86_64 ]] && grep -qaE 'GCC: \(Debian 12\.|GCC: \([^)]*\) 16\.' "$skiff" && ! grep -qa 'clang version' "$skiff" ||
  skip_all "the bounds are for GCC 16 and Debian's gcc 12 on x86-64"
python3 -B "$root/tests/bench/instructions.py" "$work" "$skiff" "$tools/skiff" ${profiles:+"$profiles"} || failures=1
