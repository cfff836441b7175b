# shellcheck shell=bash
# Sourced by local-cluster.sh and by the tests: ports for nodes that must find them free again after a restart.
#
# They lie below the range from which the system hands out ports. Callers take turns through a counter in build/, because the ports of a
# node that is stopped, or not yet started, look free to everybody else.

port_counter=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)/build/port-counter

is_port_free() { ! (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null && ! (exec 3<>"/dev/tcp/::1/$1") 2>/dev/null; }

# Prints the next number of the counter. Fails where the counter cannot be written.
next_port_turn() {
  local turn
  {
    flock 9 || return
    read -r turn <&9
    [[ $turn =~ ^[1-9][0-9]{0,8}$ ]] || turn=$RANDOM
    echo $((turn + 1)) >"$port_counter"
    echo "$turn"
  } 9<>"$port_counter"
}

# Prints a port P such that P, P+100 and P+200 each begin COUNT free ones. Up to a COUNT of 10, 660 turns in a row do not overlap.
find_free_ports() { # COUNT
  local turn port i
  while :; do
    turn=$(next_port_turn 2>/dev/null) || turn=$RANDOM
    port=$((10000 + turn % 66 * 300 + turn / 66 % 10 * 10))
    for ((i = port; i < port + $1; i++)); do
      if ! is_port_free "$i" || ! is_port_free $((i + 100)) || ! is_port_free $((i + 200)); then continue 2; fi
    done
    echo "$port"
    return
  done
}
