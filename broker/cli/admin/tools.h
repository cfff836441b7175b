/* Kafka's admin tools (docs/TOOLS.md). Each returns the exit status; argv[0] is the name under which it was started. Main thread. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOOLS_H
#define SKIFF_BROKER_CLI_ADMIN_TOOLS_H

int command_topics(int argc, char **argv);
int command_configs(int argc, char **argv);
int command_acls(int argc, char **argv);
int command_get_offsets(int argc, char **argv);
int command_delete_records(int argc, char **argv);
int command_reassign_partitions(int argc, char **argv);
int command_leader_election(int argc, char **argv);
int command_log_dirs(int argc, char **argv);
int command_metadata_quorum(int argc, char **argv);
int command_cluster(int argc, char **argv);
int command_broker_api_versions(int argc, char **argv);
int command_features(int argc, char **argv);
int command_transactions(int argc, char **argv);

#endif
