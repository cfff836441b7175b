#!/bin/sh
# A tool of old tutorials. kafka-run-class.sh knows its successor.
exec "$(dirname "$(readlink -f "$0")")/kafka-run-class.sh" kafka.admin.PreferredReplicaLeaderElectionCommand "$@"
