# shellcheck shell=bash
# The node's settings while the config is made. Values have the escapes of a properties file.
shopt -s lastpipe
declare -A settings=()
declare -A variable_of=() # the settings that are not from the mounted file, each with its variable, if it has one
mounted_config='' mounted_text=''

note() { echo "skiff: $*" >&2; }
refuse() { note "$@"; exit 1; }

has() { # NAME...: any of them
  local name
  for name; do [[ -z ${settings[$name]+set} ]] || return 0; done
  return 1
}

put() { # NAME VALUE [VARIABLE]
  local value=${2//[$'\n\r']/ }
  [[ ${value//\\\\/} != *\\ ]] || value+=\\ # a single one would join the next line to this
  settings[$1]=$value variable_of[$1]=${3:-}
}

# For text without escapes, such as a password.
put_text() { # NAME TEXT
  local text=${2//\\/\\\\}
  put "$1" "${text//$'\n'/\\n}"
}

default() { has "$1" || put_text "$@"; } # NAME TEXT

# Without blanks and in capitals, as the node compares names.
words_of() { # NAME
  local value=${settings[$1]:-}
  value=${value//[[:blank:]\\]/}
  echo "${value^^}"
}

listener_names() { echo "$(words_of listeners),$(words_of controller.listener.names)" | tr -s , '\n' | cut -d: -f1 | sort -u; }

protocol_of() { # LISTENER
  local map
  map=",$(words_of listener.security.protocol.map),$1:$1,"
  map=${map#*,"$1":}
  echo "${map%%,*}"
}

# Prints the HOST:PORT that a listener has in such a list, or fails.
address_in() { # LISTENERS NAME
  [[ ,$1 =~ ,"$2"://([^,]*):([0-9]+) ]] || return
  local host=${BASH_REMATCH[1],,}
  [[ $host && $host != 0.0.0.0 && $host != '[::]' ]] || host=$HOSTNAME
  echo "$host:${BASH_REMATCH[2]}"
}

local_address() { # LISTENER
  local listeners
  listeners=$(words_of listeners)
  address_in "${listeners:-PLAINTEXT://${settings[host.name]:-}:${settings[port]:-9092}}" "$1"
}

# Prints HOST:PORT of a listener for tools without a login, if there is one. Brokers can reach what the inter-broker listener advertises.
plain_address() {
  local name
  for name in $(words_of inter.broker.listener.name) PLAINTEXT $(listener_names); do
    [[ $(protocol_of "$name") == PLAINTEXT && ,$(words_of controller.listener.names), != *,"$name",* ]] || continue
    if local_address "$name"; then return; fi
  done
}

# Sets `text`, without a byte order mark, carriage returns and the last newline.
read_text() { # FILE WHAT
  [[ -f $1 && -r $1 ]] || refuse "$2: $1 is not a file that user $UID can read: check the mount and its permissions"
  text=$(tr -d '\r' <"$1")
  text=${text#$'\xef\xbb\xbf'}
}

read_mounted_config() { # FILE
  local line whole='' text
  read_text "$1" 'the mounted config'
  # shellcheck disable=SC2034 # for start.sh
  mounted_config=$1
  mounted_text=$text$'\n\n' # the empty line ends a last one with a backslash
  printf %s "$mounted_text" | while read -r line; do
    [[ $whole || $line != [#!]* ]] || continue
    whole+=$line
    if [[ ${line//\\\\/} == *\\ ]]; then whole=${whole%\\} && continue; fi
    if [[ $whole =~ ^([^=:[:blank:]]+)[[:blank:]]*[=:]?[[:blank:]]*(.*) ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
    whole=''
  done
}

print_settings() {
  local name
  printf %s "$mounted_text"
  for name in "${!variable_of[@]}"; do echo "$name=${settings[$name]}"; done | sort
}
