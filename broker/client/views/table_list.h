/* The tables of a cluster, as their writers have last reported them (proto/table_status.h). All lives in the client's arena. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_TABLE_LIST_H
#define SKIFF_BROKER_CLIENT_VIEWS_TABLE_LIST_H

#include "broker/client/admin.h"
#include "proto/table_status.h"

struct listed_table {
    struct slice topic;
    enum table_mode mode; /* TABLE_OFF: only `skiff table run` writes it, or the topic's settings cannot be read */
    struct table_status status;
    int64_t lag;         /* offsets; -1: unknown */
    const char *trouble; /* why it is not running, as a clause; otherwise NULL */
    const char *gap;     /* the same if it has missed records lately */
    bool is_mode_known;
    bool is_denied; /* this login may not read its status */
    bool is_stuck;  /* the trouble has not passed by itself */
};

/* Whether a broker says that it has a warehouse or a catalog. This spares a cluster without tables the other requests. */
bool table_list_has_warehouse(struct client *client);
/* By the topic's name. `topic` is null for all. Without `is_thorough` it has only those with iceberg.mode, and no lag. */
enum kafka_error table_list_load(struct client *client, struct slice topic, bool is_thorough, struct listed_table **tables, size_t *count);

#endif
