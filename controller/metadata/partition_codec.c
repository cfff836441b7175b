#include "controller/metadata/partition_codec.h"

#include "common/assert.h"

#define NUMBER_TAG(field) ((field) << 3)
#define BYTES_TAG(field)  ((field) << 3 | 2)
#define VARINT_BYTES_MAX  10
#define ENCODED_BYTES_MAX ((5 * REPLICAS_MAX + 32) * VARINT_BYTES_MAX) /* five lists of brokers, and all other fields */
#define ALWAYS_INLINED    inline __attribute__((always_inline))        /* so that the position stays in a register */

enum {
    TAG_NEW = BYTES_TAG(SKIFF__METADATA_RECORD__BODY_PARTITION),
    TAG_CHANGE = BYTES_TAG(SKIFF__METADATA_RECORD__BODY_PARTITION_CHANGE),
    /* In both records: */
    TAG_TOPIC_ID = BYTES_TAG(1),
    TAG_PARTITION = NUMBER_TAG(2),
    TAG_NEW_REPLICAS = BYTES_TAG(3),
    TAG_NEW_STATE = BYTES_TAG(4),
    TAG_CHANGE_STATE = BYTES_TAG(3),
    TAG_CHANGE_REPLICAS = BYTES_TAG(4),
    /* In PartitionState: */
    TAG_LEADER = NUMBER_TAG(1),
    TAG_LEADER_EPOCH = NUMBER_TAG(2),
    TAG_PARTITION_EPOCH = NUMBER_TAG(3),
    TAG_ISR = BYTES_TAG(4),
    TAG_ELR = BYTES_TAG(5),
    TAG_LAST_KNOWN_LEADER = NUMBER_TAG(6),
    TAG_RECOVERING = NUMBER_TAG(7),
    TAG_ADDING = BYTES_TAG(8),
    TAG_REMOVING = BYTES_TAG(9),
    TAG_UNCLEAN_EPOCH = NUMBER_TAG(10),
    TAG_ELR_EPOCH = NUMBER_TAG(11),
    TAG_LEADER_ACKS = NUMBER_TAG(12),
    TAG_FLUSH_RULE = NUMBER_TAG(13),
    TAG_HAS_CRASHED_ELR = NUMBER_TAG(14),
};

/* ---- writing: from the end to the front, so that each length is known in time. Each function returns the new front. ---- */

static ALWAYS_INLINED uint8_t *prepend_varint(uint8_t *at, uint64_t value)
{
    unsigned shift = 0;
    while (value >> shift >= 0x80) shift += 7;
    *--at = (uint8_t)(value >> shift);
    for (; shift > 0; shift -= 7) *--at = (uint8_t)(value >> (shift - 7) | 0x80);
    return at;
}

static ALWAYS_INLINED uint8_t *prepend_head(uint8_t *at, uint8_t tag, int64_t number)
{
    at = prepend_varint(at, (uint64_t)number);
    *--at = tag;
    return at;
}

static ALWAYS_INLINED uint8_t *prepend_number(uint8_t *at, uint8_t tag, int64_t number)
{
    return number ? prepend_head(at, tag, number) : at;
}

static ALWAYS_INLINED uint8_t *prepend_ids(uint8_t *end, uint8_t tag, const int32_t *ids, uint32_t count)
{
    uint8_t *at = end;
    ASSERT(count <= REPLICAS_MAX);
    while (count > 0) at = prepend_varint(at, (uint64_t)ids[--count]);
    return prepend_number(at, tag, end - at);
}

static uint32_t to_zigzag(int32_t number) { return (uint32_t)number << 1 ^ (number < 0 ? UINT32_MAX : 0); }

static uint8_t *prepend_state(uint8_t *end, uint8_t tag, const struct partition_state *state)
{
    uint8_t *at = prepend_number(end, TAG_HAS_CRASHED_ELR, state->has_crashed_elr);
    at = prepend_number(at, TAG_FLUSH_RULE, state->flush_rule);
    at = prepend_number(at, TAG_LEADER_ACKS, state->leader_acks);
    at = prepend_number(at, TAG_ELR_EPOCH, state->elr_epoch);
    at = prepend_number(at, TAG_UNCLEAN_EPOCH, state->unclean_epoch);
    at = prepend_ids(at, TAG_REMOVING, state->removing, state->removing_count);
    at = prepend_ids(at, TAG_ADDING, state->adding, state->adding_count);
    at = prepend_number(at, TAG_RECOVERING, state->recovering);
    at = prepend_number(at, TAG_LAST_KNOWN_LEADER, to_zigzag(state->last_known_leader));
    at = prepend_ids(at, TAG_ELR, state->elr, state->elr_count);
    at = prepend_ids(at, TAG_ISR, state->isr, state->isr_count);
    at = prepend_number(at, TAG_PARTITION_EPOCH, state->partition_epoch);
    at = prepend_number(at, TAG_LEADER_EPOCH, state->leader_epoch);
    at = prepend_number(at, TAG_LEADER, to_zigzag(state->leader));
    return prepend_head(at, tag, end - at);
}

static void finish_partition_record(struct writer *w, uint8_t *at, const uint8_t *end, uint8_t tag, struct uuid topic_id, int32_t partition)
{
    at = prepend_number(at, TAG_PARTITION, partition) - sizeof topic_id.bytes;
    memcpy(at, topic_id.bytes, sizeof topic_id.bytes);
    at = prepend_head(at, TAG_TOPIC_ID, sizeof topic_id.bytes);
    at = prepend_head(at, tag, end - at);
    at = prepend_head(at, TAG_RECORD, end - at);
    writer_bytes(w, slice_make(at, (size_t)(end - at)));
}

void partition_codec_write_new(struct writer *w, struct uuid topic_id, int32_t partition, struct node_ids replicas,
                               const struct partition_state *state)
{
    uint8_t bytes[ENCODED_BYTES_MAX] NOT_ZEROED;
    uint8_t *end = bytes + sizeof bytes;
    uint8_t *at = prepend_state(end, TAG_NEW_STATE, state);
    at = prepend_ids(at, TAG_NEW_REPLICAS, replicas.ids, replicas.count);
    finish_partition_record(w, at, end, TAG_NEW, topic_id, partition);
}

void partition_codec_write_change(struct writer *w, struct uuid topic_id, int32_t partition, const struct partition_state *state)
{
    uint8_t bytes[ENCODED_BYTES_MAX] NOT_ZEROED;
    uint8_t *end = bytes + sizeof bytes;
    uint8_t *at = prepend_ids(end, TAG_CHANGE_REPLICAS, state->replicas, state->has_new_replicas ? state->replica_count : 0);
    at = prepend_state(at, TAG_CHANGE_STATE, state);
    finish_partition_record(w, at, end, TAG_CHANGE, topic_id, partition);
}

/* ---- reading: fields must come in the order of their numbers, and each message must end where its length says ---- */

struct field_reader {
    const uint8_t *at, *end;
    bool has_failed;
};

/* Fails above INT32_MAX, and so for negative numbers. */
static ALWAYS_INLINED int32_t take_varint(struct field_reader *r)
{
    uint64_t value = 0;
    if (r->at < r->end && *r->at < 0x80) return *r->at++;
    for (unsigned shift = 0; shift < 32 && r->at < r->end; shift += 7) {
        value |= (uint64_t)(*r->at & 0x7f) << shift;
        if (value > INT32_MAX) break;
        if (*r->at++ < 0x80) return (int32_t)value;
    }
    r->has_failed = true;
    return 0;
}

/* Returns 0 if another field comes next. */
static ALWAYS_INLINED int32_t take_tagged(struct field_reader *r, uint8_t tag)
{
    if (r->at == r->end || *r->at != tag) return 0;
    r->at++;
    return take_varint(r);
}

/* Narrows the reader to the content of a field, which is empty if the field is missing. Returns the end to give to leave_field(). */
static ALWAYS_INLINED const uint8_t *enter_field(struct field_reader *r, uint8_t tag)
{
    const uint8_t *outer_end = r->end;
    int32_t size = take_tagged(r, tag);
    if (size <= r->end - r->at)
        r->end = r->at + size;
    else
        r->has_failed = true;
    return outer_end;
}

static ALWAYS_INLINED void leave_field(struct field_reader *r, const uint8_t *outer_end)
{
    r->has_failed |= r->at != r->end;
    r->end = outer_end;
}

static ALWAYS_INLINED size_t take_ids(struct field_reader *r, uint8_t tag, int32_t ids[static REPLICAS_MAX])
{
    const uint8_t *outer_end = enter_field(r, tag);
    size_t count = 0;
    while (r->at < r->end && count < REPLICAS_MAX) ids[count++] = take_varint(r);
    leave_field(r, outer_end);
    return count;
}

static int32_t from_zigzag(int32_t number) { return number % 2 ? -(number / 2) - 1 : number / 2; }

static ALWAYS_INLINED void take_state(struct field_reader *r, struct decoded_change *out)
{
    Skiff__PartitionState *state = out->record.state = &out->state;
    const uint8_t *outer_end = enter_field(r, TAG_CHANGE_STATE);
    r->has_failed |= r->at == r->end; /* protobuf-c tells an empty state from none */
    state->leader = from_zigzag(take_tagged(r, TAG_LEADER));
    state->leader_epoch = take_tagged(r, TAG_LEADER_EPOCH);
    state->partition_epoch = take_tagged(r, TAG_PARTITION_EPOCH);
    state->n_isr = take_ids(r, TAG_ISR, state->isr = out->isr);
    state->n_elr = take_ids(r, TAG_ELR, state->elr = out->elr);
    state->last_known_leader = from_zigzag(take_tagged(r, TAG_LAST_KNOWN_LEADER));
    state->recovering = take_tagged(r, TAG_RECOVERING) != 0;
    state->n_adding = take_ids(r, TAG_ADDING, state->adding = out->adding);
    state->n_removing = take_ids(r, TAG_REMOVING, state->removing = out->removing);
    state->unclean_epoch = take_tagged(r, TAG_UNCLEAN_EPOCH);
    state->elr_epoch = take_tagged(r, TAG_ELR_EPOCH);
    state->leader_acks = (uint32_t)take_tagged(r, TAG_LEADER_ACKS);
    state->flush_rule = (uint32_t)take_tagged(r, TAG_FLUSH_RULE);
    state->has_crashed_elr = take_tagged(r, TAG_HAS_CRASHED_ELR) != 0;
    leave_field(r, outer_end);
}

bool partition_codec_read_change(struct slice *batch, struct decoded_change *out)
{
    if (batch->n == 0) return false;
    struct field_reader r = {.at = batch->p, .end = batch->p + batch->n};
    const uint8_t *batch_end = enter_field(&r, TAG_RECORD);
    const uint8_t *record_end = enter_field(&r, TAG_CHANGE);
    const uint8_t *change_end = enter_field(&r, TAG_TOPIC_ID);
    out->record.topic_id = (ProtobufCBinaryData){(size_t)(r.end - r.at), (uint8_t *)(uintptr_t)r.at};
    r.at = r.end;
    leave_field(&r, change_end);
    out->record.partition = take_tagged(&r, TAG_PARTITION);
    take_state(&r, out);
    out->record.n_replicas = take_ids(&r, TAG_CHANGE_REPLICAS, out->record.replicas = out->replicas);
    leave_field(&r, record_end);
    leave_field(&r, batch_end);
    if (!r.has_failed) *batch = slice_make(r.at, (size_t)(r.end - r.at));
    return !r.has_failed;
}
