# shellcheck shell=bash disable=SC2154
# Finds the user's volume, and keeps the records on it.

# Confluent's, Bitnami's and Apache's. The last is for a volume at /var/lib/kafka, whose data/ the image's anonymous volume hides.
usual_dirs=(/var/lib/kafka/data /bitnami/kafka/data /tmp/kraft-combined-logs /tmp/kafka-logs /var/lib/kafka/skiff)
# A volume that was mounted at another depth before has its data elsewhere.
other_dirs=(/var/lib/kafka/data/{data,kafka/data,skiff} /bitnami{,/data,/kafka,/kafka/kafka/data} /var/lib/kafka{,/data/*})
spare_dir=/var/lib/skiff-spare # the image's second anonymous volume
handover_dir=/mnt/handover # the nodes of a cluster share a volume there while they are adopted

first_existing() { # PATH...
  local path
  for path; do [[ ! -e $path ]] || { echo "$path" && return; }; done
}

# Sets `target` to where the mount with that path begins, or to nothing for the root. Sets `volume` to the name of an engine's
# volume, and `anonymous` too if the engine has chosen that name.
find_mount() { # PATH
  local source each
  target='' volume='' anonymous=''
  [[ -r /proc/self/mountinfo ]] || return 0
  while read -r _ _ _ source each _; do
    each=${each//\\040/ }
    [[ $1/ == "$each"/* && ${#each} -ge ${#target} ]] || continue
    target=$each volume='' anonymous=''
    [[ ! $source =~ /volumes/([^/]+)/_data$ ]] || volume=${BASH_REMATCH[1]}
    [[ ! $source =~ /volumes/([0-9a-f]{64})(/_data)?$ ]] || anonymous=${BASH_REMATCH[1]}
  done </proc/self/mountinfo
}

# Prints where the user's mount with that path begins. The root and anonymous volumes, which go with the container, do not count.
mount_of() { # PATH
  local target volume anonymous
  find_mount "$1"
  [[ $anonymous ]] || echo "$target"
}

# A mount at /tmp is for temporary files, or shared between containers.
is_on_volume() { [[ ! $(mount_of "$1") =~ ^(/tmp)?$ ]]; }
is_ours_to_write() { [[ -w ${1%/*} && -z $(mount_of "$1") ]]; } # FILE

# A volume at the config folder does not count, because Docker fills a new one with the image's example.
is_mounted_config() { # FILE
  local target volume anonymous
  find_mount "$1"
  [[ -e $1 && $target && -z $volume$anonymous ]]
}

choose_log_dir() {
  local dir
  for dir in "${usual_dirs[@]}"; do
    [[ ! -e $dir/meta.properties || $(mount_of "$dir") == /tmp ]] || { echo "$dir" && return; }
  done
  for dir in "${other_dirs[@]}"; do
    [[ ! -e $dir/meta.properties ]] || { echo "$dir" && return; }
  done
  for dir in "${usual_dirs[@]}"; do ! is_on_volume "$dir" || { echo "$dir" && return; }; done
  echo "${usual_dirs[0]}"
}

has_kraft_data() { [[ -d $1/__cluster_metadata-0 && ! -d $1/controller && $(first_existing "$1"/*/*.log) ]]; } # DIR
has_kafka_data() { has_kraft_data "$1" || { [[ ! -d $1/controller ]] && grep -qsx version=0 "$1/meta.properties"; }; } # DIR

# Sets `log_dirs`, and `metadata_dir`.
configure_log_dirs() {
  has log.dirs log.dir || put log.dirs "$(choose_log_dir)"
  IFS=, read -ra log_dirs <<<"$(echo "${settings[log.dirs]:-${settings[log.dir]:-}}" | sed -E 's/ *, */,/g; s/^ +| +$//g')"
  ((${#log_dirs[@]})) || refuse "log.dirs is empty: name a directory, or remove the setting"
  metadata_dir=${settings[metadata.log.dir]:-${log_dirs[0]}}
}

# When only the image's name changes, Compose gives the new container the anonymous volume of Kafka's. Its user has not asked to keep those
# records, so the node starts without them. It uses another volume, because Kafka stops at a folder that it does not know.
# Sets `inherited_dir`.
avoid_inherited_volume() {
  local target volume anonymous
  find_mount "$metadata_dir"
  [[ $anonymous && ${log_dirs[*]} == "$metadata_dir" && -w $spare_dir ]] && has_kafka_data "$metadata_dir" || return 0
  inherited_dir=$metadata_dir
  put log.dirs "$spare_dir"
  ! has metadata.log.dir || put metadata.log.dir "$spare_dir"
  configure_log_dirs
}

has_data() { [[ $(first_existing "${log_dirs[@]/%//meta.properties}") ]]; }
has_own_data() { has_data && ! has_kafka_data "$metadata_dir"; }
stored_node_id() { sed -n 's/^node\.id=//p' "${log_dirs[0]}/meta.properties" 2>/dev/null || true; }

# Only the first directory must be writable: a node goes on without another one that has failed.
check_log_dirs() {
  local dir=${log_dirs[0]} advice='mount one there' owner
  while [[ ! -e $dir ]]; do dir=$(dirname "$dir"); done
  [[ ! -e $dir/controller ]] || dir+=/controller # the volume itself is open to all users
  owner=$(stat -c %u "$dir")
  [[ -w $dir ]] || has metadata.log.dir ||
    refuse "user $UID cannot write to $dir, which belongs to user $owner:" \
      "mount a writable volume there, change its owner, or add user: \"$owner\" to the service"
  [[ -z ${inherited_dir:-}${is_adopting:-} ]] || return 0 # check_data_of_kafka has said where the records are
  for dir in "${usual_dirs[@]}"; do
    ! is_on_volume "$dir" || { advice="there is one at $(mount_of "$dir"), which KAFKA_LOG_DIRS=$dir would use" && break; }
  done
  for dir in "${log_dirs[@]}"; do
    is_on_volume "$dir" || note "WARNING: $dir is not on a named volume, so its records go when the container is removed: $advice"
  done
}

# After a change of mounts or variables, the node would otherwise seem to have lost its records.
note_unused_data() {
  local dir used dirs=("${usual_dirs[@]}")
  has_data || dirs+=("${other_dirs[@]}") # only once, because they may belong to other nodes that share the volume
  printf '%s\n' "${dirs[@]}" | sort -u | while read -r dir; do
    [[ -e $dir/meta.properties && ! $dir -ef ${inherited_dir:-} ]] || continue
    for used in "${log_dirs[@]}" "${settings[metadata.log.dir]:-}"; do [[ ! $dir -ef $used ]] || continue 2; done
    note "WARNING: $dir has a node's data, but this node uses ${log_dirs[*]}. To serve those records instead, set KAFKA_LOG_DIRS=$dir"
  done
}

# A node cannot tell from its config whether it is the only one, so the steps are always those of a cluster.
note_adoption_steps() { # DIR
  local target volume anonymous owner run
  if ! has_kraft_data "$1"; then
    note "That Kafka used ZooKeeper, so its records cannot be converted in place. A link copies them (docs/operate/migrate.md)"
    return
  fi
  find_mount "$1"
  owner=$(stat -c %u "$1/meta.properties")
  # Adoption checks the listeners, which often name the service. Only with its aliases does the container have that name.
  run="docker compose run --rm --no-deps --use-aliases ${anonymous:+-v $anonymous:$target }"
  run+="-v skiff-handover:$handover_dir SERVICE /opt/skiff/adopt"
  note "To convert Kafka's data, run these commands with this service's name for SERVICE." \
    "In a cluster each node prints its own: finish a step on all nodes before the next."
  ((owner == UID)) || note "  0. add user: \"$owner\" to the service"
  note "  1. docker compose stop SERVICE"
  if [[ $(words_of process.roles) == BROKER ]]; then note "  2. nothing, since this is no controller"; else note "  2. $run --save"; fi
  note "  3. $run"
  note "  4. docker volume rm -f skiff-handover"
  note "  5. docker compose up -d"
}

# The node itself refuses a directory of Kafka, but cannot know these commands.
check_data_of_kafka() {
  local target volume anonymous advice='give the service another volume'
  if [[ ${inherited_dir:-} ]]; then
    note "WARNING: $inherited_dir is an anonymous volume with Kafka's data, which stays unchanged." \
      "This node starts without those records, in the anonymous volume ${log_dirs[0]}"
    note_adoption_steps "$inherited_dir"
  elif has_kafka_data "$metadata_dir"; then
    find_mount "$metadata_dir"
    [[ -z $anonymous ]] || advice='run: docker compose up -d --renew-anon-volumes SERVICE'
    note "$metadata_dir has Kafka's data. To start without it, $advice"
    note_adoption_steps "$metadata_dir"
    exit 1
  fi
}
