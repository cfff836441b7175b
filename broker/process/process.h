/* `skiff server`: one node, from its config to its end. */
#ifndef SKIFF_BROKER_PROCESS_PROCESS_H
#define SKIFF_BROKER_PROCESS_PROCESS_H

#include "broker/process/server_options.h"

/* Returns the exit status. `skiff server-stop` in the folder `tree` stops the node; "" names no folder. */
int process_run(const struct server_options *options, const char *tree);

#endif
