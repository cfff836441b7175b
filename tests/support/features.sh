# shellcheck shell=bash
# features.py for scripts. One that starts over in a namespace sources this before lib.sh.

why_lacking() { "$(dirname "${BASH_SOURCE[0]}")/features.py" "$1"; } # FEATURE: fails and says why, if the machine lacks it

require_features() { # FEATURE...: skips the whole script if one is missing
  local feature reason
  for feature; do
    reason=$(why_lacking "$feature") && continue
    [[ -n $reason ]] || exit 1
    echo "1..0 # SKIP $(basename "$0" .sh): $reason"
    exit 0
  done
}
