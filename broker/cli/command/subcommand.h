/* Runs another of Skiff's commands as a child process, and takes its output. */
#ifndef SKIFF_BROKER_CLI_COMMAND_SUBCOMMAND_H
#define SKIFF_BROKER_CLI_COMMAND_SUBCOMMAND_H

#include "common/arena.h"

struct subcommand {
    const char *const *arguments; /* behind "skiff" */
    size_t count;
    unsigned seconds_max; /* then it is ended */
    size_t bytes_max;
    bool takes_errors; /* stderr is part of the output */
    /* Results: */
    const char *output; /* in the arena */
    int status;         /* -1: it could not start, or was ended for its time or its output */
};

void subcommand_run(struct subcommand *subcommand, struct arena *arena);

#endif
