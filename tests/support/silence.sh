# shellcheck shell=bash
# Sourced by the tests' shell libraries. A command that fails prints nothing, too, so "no output" proves something only with status 0.

is_silent() { # COMMAND...: it succeeds and prints nothing on stdout
  local text status=0
  text=$("$@") || status=$?
  [[ $status == 0 && -z $text ]] && return
  echo "expected status 0 and no output; status $status, output: ${text:0:4000}"
  return 1
}

# grep, for which finding nothing is a success. A file that cannot be read is still a failure.
matching() { grep "$@" || (($? == 1)); }

filtered() { # REGEX COMMAND...: the command's lines that match
  local text
  text=$("${@:2}") && matching -E -- "$1" <<<"$text"
}

# What a comparison expects must not be what a failed command gives.
is_blank() { [[ $1 != *[^[:space:]]* ]]; }
