/* Writes and reads the records of partitions without protobuf-c, which takes several times as long: a failover has one for each
 * partition. The bytes are those of metadata.proto, as an element of MetadataBatch.records. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_PARTITION_CODEC_H
#define SKIFF_CONTROLLER_METADATA_PARTITION_CODEC_H

#include "controller/metadata/records.h"

/* The fields of a MetadataBatch. */
#define TAG_RECORD   0x0a /* field 1, length-delimited */
#define TAG_ANNOUNCE 0x10 /* field 2, varint */

void partition_codec_write_new(struct writer *w, struct uuid topic_id, int32_t partition, struct node_ids replicas,
                               const struct partition_state *state);
void partition_codec_write_change(struct writer *w, struct uuid topic_id, int32_t partition, const struct partition_state *state);

/* `record` points into this struct and into the bytes. Its `base` is not set. */
struct decoded_change {
    Skiff__PartitionChangeRecord record;
    Skiff__PartitionState state;
    int32_t replicas[REPLICAS_MAX], isr[REPLICAS_MAX], elr[REPLICAS_MAX], adding[REPLICAS_MAX], removing[REPLICAS_MAX];
};
/* Takes a PartitionChangeRecord from the front of `batch`. False: something else is there, or it has an unusual encoding or an unknown
 * field. Then `batch` is unchanged, and protobuf-c must decide. */
NODISCARD bool partition_codec_read_change(struct slice *batch, struct decoded_change *out);

#endif
