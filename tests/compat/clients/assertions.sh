# shellcheck shell=bash
# Sourced by the drivers of the client matrix. A case is a process: it ends at its first failure, and what it prints is the reason.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/silence.sh"

fail() {
  echo "$*"
  exit 1
}
same() { # NAME EXPECTED ACTUAL
  ! is_blank "$2" || fail "$1: nothing is expected, which a failed command gives, too; use prints_nothing"
  [[ $2 == "$3" ]] || fail "$1: expected '${2:0:300}', found '${3:0:300}'"
}
matches() { # NAME REGEX TEXT
  [[ ! '' =~ $2 ]] || fail "$1: '$2' matches the empty output of a failed command"
  [[ $3 =~ $2 ]] || fail "$1: no match for '$2' in '${3:0:500}'"
}
prints_nothing() { # NAME COMMAND...
  local said
  said=$(is_silent "${@:2}") || fail "$1: ${said:0:400}"
}
