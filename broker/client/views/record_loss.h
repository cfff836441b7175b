/* What a change of settings would delete. The brokers are only asked if a key of the change bears on that. Everything lives in the client's
 * arena.
 *
 * The numbers are estimates: they count offsets, and a broker deletes a record only together with its whole segment. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_RECORD_LOSS_H
#define SKIFF_BROKER_CLIENT_VIEWS_RECORD_LOSS_H

#include "broker/client/admin.h"

#define LOSS_UNKNOWN (-1)

enum loss_cause {
    LOSS_BY_AGE = 1,
    LOSS_BY_SIZE = 2,
    LOSS_BY_COMPACTION = 4,
    LOSS_OF_STORE = 8,   /* tiering is turned off */
    LOSS_AT_ONCE = 16,   /* retention.ms is below a second, so future records go, too. That is mostly a number whose unit is missing. */
    LOSS_UNCHECKED = 32, /* the present settings could not be read */
    LOSS_OF_TABLE = 64,  /* its Iceberg table drops rows sooner */
    LOSS_OF_HOLD = 128,  /* its table lacks records, and retention or compaction would no longer wait for it */
    LOSS_OF_STATE = 256, /* brokers keep schemas, offsets or transactions in it, and need its old records however young they are now */
};

struct record_loss {
    struct slice topic; /* null: topics that could not be listed */
    int64_t records;    /* LOSS_UNKNOWN */
    unsigned causes;
};
struct record_losses {
    struct record_loss *at;
    size_t count, capacity;
};

/* Adds an entry for each topic that would lose records. `change` sets or deletes settings of a topic, or the defaults of one broker or of
 * all. With `is_new` it has the settings of a topic that is yet to be created. */
void record_loss_estimate(struct client *client, const struct incremental_alter_configs_request_resources *change, bool is_new,
                          struct record_losses *losses);
/* The records of all entries, or LOSS_UNKNOWN. */
int64_t record_loss_sum(const struct record_losses *losses);

#endif
