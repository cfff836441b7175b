/* The command line of `skiff server`: the config, the overrides, and the settings of a node without a config. */
#ifndef SKIFF_BROKER_PROCESS_SERVER_OPTIONS_H
#define SKIFF_BROKER_PROCESS_SERVER_OPTIONS_H

#include "broker/process/data_place.h"
#include "common/config/config.h"

enum server_order {
    SERVER_START,
    SERVER_CHECK, /* --check-config */
    SERVER_DONE,  /* only help was asked for */
    SERVER_WRONG, /* stderr says why */
};
struct server_options {
    const char *file; /* NULL: no config */
    const char *port; /* NULL: no --port */
    bool is_check, prints_bootstrap, exits_with_parent;
    struct data_place place; /* its path is "" if a setting says where the data is */
};
/* Fills `config` and `options`, which must be zeroed. */
enum server_order server_options_read(struct config *config, struct server_options *options, int argc, char **argv);

#endif
