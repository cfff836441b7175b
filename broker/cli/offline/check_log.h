/* `skiff check-log`: reads every batch of a log directory or a partition, reports what is wrong, and on request makes indexes again. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_CHECK_LOG_H
#define SKIFF_BROKER_CLI_OFFLINE_CHECK_LOG_H

int command_check_log(int argc, char **argv);

#endif
