/* `skiff dump-log`: prints the files of a partition as Kafka's DumpLogSegments does. It only reads, so the broker may run. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_DUMP_LOG_H
#define SKIFF_BROKER_CLI_OFFLINE_DUMP_LOG_H

int command_dump_log(int argc, char **argv);

#endif
