/* Names the deleted topics that are kept, for the warnings of commands about nodes and disks. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_DELETED_NAMES_H
#define SKIFF_BROKER_CLIENT_VIEWS_DELETED_NAMES_H

#include "broker/client/client.h"

/* A list is null if it is empty, or if the cluster has not answered. */
struct deleted_names {
    struct slice all;
    struct slice offline;        /* no running broker has some partition */
    struct slice only_on_broker; /* the given broker has the only copy of some partition */
};
struct deleted_names deleted_names_ask(struct client *client, int32_t broker_id);
#define DELETED_TOPICS_STAY "are neither moved nor copied. Before you remove or replace a disk, undelete those that you may need"

#endif
