# shellcheck shell=bash
# KAFKA_CREATE_TOPICS of wurstmeister/kafka: NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY], separated by commas. That image pastes the
# policy into a command, so people append options to it, such as --config=retention.ms=-1.
topics_wait_s=120

create_topic() { # ADDRESS ENTRY
  local words name partitions replicas policy
  read -ra words <<<"$2"
  IFS=: read -r name partitions replicas policy <<<"${words[0]}"
  SKIFF_KEEP_ADDRESS=1 kafka-topics --bootstrap-server "$1" --create --if-not-exists --topic="$name" "${words[@]:1}" \
    ${partitions:+"--partitions=$partitions"} ${replicas:+"--replication-factor=$replicas"} ${policy:+"--config=cleanup.policy=$policy"}
}

# Sets `entries`. Blanks separate them, too, but options stay with their topic.
read_topic_entries() {
  local words word
  IFS=${KAFKA_CREATE_TOPICS_SEPARATOR:-,}$' \t\n' read -d '' -ra words <<<"$KAFKA_CREATE_TOPICS" || true
  entries=()
  for word in "${words[@]}"; do
    if ((${#entries[@]})) && [[ $word == --* || ${entries[-1]} =~ \ --(config|replica-assignment)$ ]]; then
      entries[-1]+=" $word"
    elif [[ $word ]]; then
      entries+=("$word")
    fi
  done
}

# A topic may need brokers that start later, so each is tried again until the time is over.
create_topics() { # ADDRESS
  local entries entry failed output deadline=$((SECONDS + topics_wait_s))
  read_topic_entries
  while ((${#entries[@]})); do
    failed=()
    for entry in "${entries[@]}"; do
      if output=$(create_topic "$1" "$entry" 2>&1); then
        note "KAFKA_CREATE_TOPICS: the topic ${entry%%:*} exists now"
      elif ((SECONDS < deadline)); then
        failed+=("$entry")
      else
        note "WARNING: KAFKA_CREATE_TOPICS: $entry was not created in $topics_wait_s s: $output"
      fi
    done
    entries=("${failed[@]}")
    sleep 1
  done
}

# The job leaves this shell, which becomes the node and would not reap it.
create_topics_later() {
  local address
  [[ ${KAFKA_CREATE_TOPICS:-} ]] || return 0
  address=$(plain_address)
  if [[ $address ]]; then
    (create_topics "$address" >&2 &)
  else
    note "WARNING: KAFKA_CREATE_TOPICS has no effect, because it needs a PLAINTEXT listener: create the topics with kafka-topics.sh"
  fi
}
