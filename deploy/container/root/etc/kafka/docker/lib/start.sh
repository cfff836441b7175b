# shellcheck shell=bash disable=SC2154
# The steps of a start, for the scripts of all three families of images.
set -euo pipefail
shopt -s inherit_errexit
# Process 1 must reap what health checks leave behind, and would ignore SIGTERM until the node has recovered its logs.
if ((BASHPID == 1)) && command -v tini >/dev/null; then exec tini -- "$0" "$@"; fi
for part in settings variables volumes tls logins users zookeeper topics; do
  # shellcheck source=/dev/null
  . "${BASH_SOURCE[0]%/*}/$part.sh"
done
usual_config=/opt/kafka/config/server.properties
apache_defaults=/opt/skiff/server.properties # Apache's image reads this file of /etc/kafka/docker only if nothing else is set

# Only a config for Apache's or Confluent's image moves the default listener. In any other, the advertised port is mapped to 9092.
advertises_default_listener() {
  [[ $(words_of advertised.listeners) =~ ^PLAINTEXT:[^,]*$ ]] || return
  [[ ${variable_of[advertised.listeners]:-} != KAFKA_ADVERTISED_LISTENERS ]] || ! has process.roles zookeeper.connect
}

configure_listeners() {
  if has advertised.listeners && ! has port host.name && ! advertises_default_listener; then
    has listeners || put listeners "$(echo "${settings[advertised.listeners]}" | sed -E 's|://[^,]*:|://0.0.0.0:|g')"
  elif ! has {,advertised.}{listeners,port,host.name} && ! is_bitnami; then
    put advertised.listeners PLAINTEXT://localhost:9092
  fi
  is_bitnami || return 0
  [[ ,$(words_of listeners) != *,CONTROLLER:* ]] || default controller.listener.names CONTROLLER
  [[ ,$(words_of listeners) != *,INTERNAL:* ]] || has security.inter.broker.protocol || default inter.broker.listener.name INTERNAL
}

configure_identity() {
  local stored
  stored=$(stored_node_id)
  has node.id || [[ ${settings[broker.id]:--1} != -1 ]] || put node.id "${stored:-1}"
  [[ ${KAFKA_INITIAL_CONTROLLERS:-} ]] || return 0
  put controller.quorum.bootstrap.servers "$(echo "$KAFKA_INITIAL_CONTROLLERS" | sed -E 's/[0-9]+@([^,]*):[^,:]{22}/\1/g')"
}

finds_data_with() ( # [FILE]
  [[ -z ${1:-} ]] || read_mounted_config "$1"
  read_variables
  configure_log_dirs
  has_own_data
) &>/dev/null

# Image 0.2.0 read a config at fewer places. One that it has ignored must not lead its node away from the records.
keeps_data() { # FILE
  (read_mounted_config "$1") &>/dev/null || return 0 # so that an unreadable file stops the start
  if ! finds_data_with || finds_data_with "$1"; then return; fi
  note "WARNING: $1 is not read, because its log.dirs lacks this node's records. Correct or remove that setting"
  return 1
}

# The folders named conf are those of Bitnami's older images.
find_mounted_config() {
  local file
  file=$(first_existing {/mnt/shared/config,/bitnami/kafka/config}/server.properties)
  [[ $file || $(mount_of "$usual_config") != "$usual_config" ]] || file=$usual_config
  [[ -z $file ]] || { echo "$file" && return; }
  file=$(first_existing {/opt,}/bitnami/kafka/conf/server.properties)
  ! is_mounted_config "$usual_config" || file=$usual_config
  if [[ $file ]] && keeps_data "$file"; then echo "$file"; fi
}

has_security() { # FILE
  grep -qsE -e '^[^#!=]*(jaas\.config|keystore\.(location|key)|authorizer\.class\.name|enabled\.mechanisms) *= *[[:graph:]]' \
    -e '^[^#!=]*listeners *=.*(SSL|SASL)' "$1"
}

# Whoever mounts a config expects it to count. As with variables, a node with data always goes on.
check_unread_configs() {
  local file advice='To use it, mount it at /mnt/shared/config/server.properties'
  for file in {/opt/kafka/config,/etc/kafka}/{,kraft/}server.properties /etc/kafka/kafka.properties "$apache_defaults"; do
    [[ -f $file && $(mount_of "$file") && ! $file -ef $mounted_config ]] || continue
    if has_security "$file" && ! has_security - <<<"$(print_settings)"; then
      note "$file is not read, so the node would lack the security that it sets up. $advice"
      has_own_data || exit 1
    elif [[ -z $mounted_config ]]; then
      note "WARNING: $file is not read. $advice"
    fi
  done
}

# A mounted file, then the variables, which count more, then defaults for what both leave open. Changes nothing.
collect_settings() {
  local mounted
  mounted=$(find_mounted_config)
  [[ -z $mounted ]] || read_mounted_config "$mounted"
  read_variables
  if ((${#settings[@]} == 0)) && [[ -e $apache_defaults ]] && keeps_data "$apache_defaults"; then
    read_mounted_config "$apache_defaults"
  fi
  configure_listeners
  restore_listener_names
  configure_log_dirs
  [[ ${is_adopting:-} ]] || avoid_inherited_volume
  configure_identity
  configure_tls
  configure_logins
}

# /dev/shm is writable for any user, also with a read-only root.
config_path() { if is_ours_to_write "$1"; then echo "$1"; else echo "/dev/shm/skiff-$HOSTNAME.properties"; fi; } # USUAL_PATH

write_config() { # FILE
  collect_settings
  check_variables
  check_unread_configs
  [[ ${is_adopting:-} ]] || check_data_of_kafka
  check_log_dirs
  note_unused_data
  note_stored_users
  configure_zookeeper
  (umask 027 && print_settings >"$1")
}

# Bitnami's variables only name a new cluster, while CLUSTER_ID must also fit an existing one.
format_storage() { # CONFIG
  local id=${CLUSTER_ID:-}
  has_data || id=${id:-${KAFKA_KRAFT_CLUSTER_ID:-${KAFKA_CLUSTER_ID:-}}}
  [[ -z $id ]] || kafka-storage format --ignore-formatted --cluster-id="$id" -c "$1"
}

# Bitnami's config folder also has the mounted files, and the settings for its tools.
fill_bitnami_folder() {
  local file folder=${usual_config%/*}
  for file in "$folder"/{producer,consumer}.properties; do
    if is_bitnami && is_ours_to_write "$file"; then rm -f "$file" && print_client_settings >"$file"; fi
  done
  for file in /bitnami/kafka/config/*; do
    if [[ -e $file && $file != */server.properties ]] && is_ours_to_write "$folder/${file##*/}"; then ln -sfn "$file" "$folder"; fi
  done
}

run_bitnami_init_scripts() {
  local script
  for script in /docker-entrypoint-initdb.d/*.sh; do
    [[ ! -e $script ]] || bash "$script" || refuse "$script failed with status $?"
  done
}
