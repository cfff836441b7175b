/* Between Kafka's metadata and Skiff's. Pure.
 *
 * Either way the result is a cluster whose nodes have all stopped: each broker is fenced and keeps its epoch, and no partition has a
 * leader. The replicas that hold all committed records, ISR and ELR, may lead when their brokers are back with the same directories. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_TRANSLATE_H
#define SKIFF_BROKER_CLI_MIGRATE_TRANSLATE_H

#include "broker/cli/migrate/kraft_log.h"
#include "controller/metadata/image.h"

/* Kafka 3.7-IV2. Below it a broker does not register its directories, so one that has lost a disk could not be told from the others. */
#define METADATA_VERSION_WITH_DIRECTORIES 17

/* What Kafka has in the config of a controller, and Skiff in its metadata. */
struct adoption_defaults {
    const char *cluster_id;
    const char *min_insync_replicas; /* counts if Kafka's metadata has none for all brokers; NULL: it is not set */
    const char *flush_policy;
};

/* Fills the empty image, unless something is refused. *has_used_min_isr: the default has counted. */
NODISCARD bool translate_from_kafka(const struct kraft_log *log, const struct adoption_defaults *defaults, struct image *image,
                                    bool *has_used_min_isr, struct findings *findings);
/* Adds the image's records to a snapshot that has begun. */
void translate_to_kafka(const struct image *image, struct kraft_snapshot *snapshot, struct findings *findings);

#endif
