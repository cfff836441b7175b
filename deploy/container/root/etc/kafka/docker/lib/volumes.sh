# shellcheck shell=bash disable=SC2154
# Finds the user's volume, and keeps the records on it.

# Confluent's, Bitnami's and Apache's. The last is for a volume at /var/lib/kafka, whose data/ the image's anonymous volume hides.
usual_dirs=(/var/lib/kafka/data /bitnami/kafka/data /tmp/kraft-combined-logs /tmp/kafka-logs /var/lib/kafka/skiff)

first_existing() { # PATH...
  local path
  for path; do [[ ! -e $path ]] || { echo "$path" && return; }; done
}

# Prints where the user's mount with that path begins. The root and anonymous volumes, which go with the container, do not count.
mount_of() { # PATH
  local source target nearest='' found=''
  [[ -r /proc/self/mountinfo ]] || return 0
  while read -r _ _ _ source target _; do
    target=${target//\\040/ }
    [[ $1/ == "$target"/* && ${#target} -ge ${#nearest} ]] || continue
    nearest=$target found=$target
    [[ ! $source =~ /volumes/[0-9a-f]{64}(/_data)?$ ]] || found=''
  done </proc/self/mountinfo
  echo "$found"
}

# A mount at /tmp is for temporary files, or shared between containers.
is_on_volume() { [[ ! $(mount_of "$1") =~ ^(/tmp)?$ ]]; }
is_ours_to_write() { [[ -w ${1%/*} && -z $(mount_of "$1") ]]; } # FILE

choose_log_dir() {
  local dir
  for dir in "${usual_dirs[@]}"; do
    [[ ! -e $dir/meta.properties || $(mount_of "$dir") == /tmp ]] || { echo "$dir" && return; }
  done
  # A volume that was mounted at another depth before has its data elsewhere.
  for dir in /var/lib/kafka/data/{data,kafka/data,skiff} /bitnami{,/data,/kafka,/kafka/kafka/data} /var/lib/kafka; do
    [[ ! -e $dir/meta.properties ]] || { echo "$dir" && return; }
  done
  for dir in "${usual_dirs[@]}"; do ! is_on_volume "$dir" || { echo "$dir" && return; }; done
  echo "${usual_dirs[0]}"
}

# Sets `log_dirs`.
configure_log_dirs() {
  has log.dirs log.dir || put log.dirs "$(choose_log_dir)"
  IFS=, read -ra log_dirs <<<"$(echo "${settings[log.dirs]:-${settings[log.dir]:-}}" | sed -E 's/ *, */,/g; s/^ +| +$//g')"
  ((${#log_dirs[@]})) || refuse "log.dirs is empty: name a directory, or remove the setting"
}

has_data() { [[ $(first_existing "${log_dirs[@]/%//meta.properties}") ]]; }
stored_node_id() { sed -n 's/^node\.id=//p' "${log_dirs[0]}/meta.properties" 2>/dev/null || true; }

# Only the first directory must be writable: a node goes on without another one that has failed.
check_log_dirs() {
  local dir=${log_dirs[0]} advice='mount one there'
  while [[ ! -e $dir ]]; do dir=$(dirname "$dir"); done
  [[ ! -e $dir/controller ]] || dir+=/controller # the volume itself is open to all users
  [[ -w $dir ]] || has metadata.log.dir ||
    refuse "user $UID cannot write to $dir, which belongs to user $(stat -c %u "$dir"):" \
      "mount a writable volume there, change its owner, or run the container as that user"
  ! grep -qsx version=0 "${log_dirs[0]}/meta.properties" ||
    refuse "${log_dirs[0]} has the data of a Kafka with ZooKeeper: use a new volume, or move it to KRaft first (docs/operate/migrate.md)"
  for dir in "${usual_dirs[@]}"; do
    ! is_on_volume "$dir" || { advice="there is one at $(mount_of "$dir"), which KAFKA_LOG_DIRS=$dir would use" && break; }
  done
  for dir in "${log_dirs[@]}"; do
    is_on_volume "$dir" || note "WARNING: $dir is not on a named volume, so its records go when the container is removed: $advice"
  done
}

# After a change of mounts or variables, the node would otherwise seem to have lost its records.
note_unused_data() {
  local dir used
  for dir in "${usual_dirs[@]}"; do
    [[ -e $dir/meta.properties ]] || continue
    for used in "${log_dirs[@]}" "${settings[metadata.log.dir]:-}"; do [[ ! $dir -ef $used ]] || continue 2; done
    note "WARNING: $dir has a node's data, but this node uses ${log_dirs[*]}. To serve those records instead, set KAFKA_LOG_DIRS=$dir"
  done
}

# The node itself refuses such a directory, but cannot know this command.
note_data_of_kafka() {
  [[ -d ${log_dirs[0]}/__cluster_metadata-0 && ! -d ${log_dirs[0]}/controller ]] || return 0
  note "${log_dirs[0]} is Kafka's. To convert it: docker compose run --rm SERVICE /etc/kafka/docker/adopt"
}
