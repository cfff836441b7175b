/* See answer_merge.h. */
#include "proto/answer_merge.h"

#include "proto/api.h"
#include "proto/codec_fields.h"
#include "proto/errors.h"

enum answer_rank { RANK_NOT_HERE, RANK_NOT_KNOWN, RANK_REFUSED, RANK_SERVED };

/* A server that has not heard of a topic yet must not outrank one that has it. */
static enum answer_rank rank_of_error(enum kafka_error error)
{
    if (error == KAFKA_NONE) return RANK_SERVED;
    if (error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_NOT_COORDINATOR || error == KAFKA_REPLICA_NOT_AVAILABLE)
        return RANK_NOT_HERE;
    return error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION || error == KAFKA_UNKNOWN_TOPIC_ID ? RANK_NOT_KNOWN : RANK_REFUSED;
}

static enum answer_rank rank_of_entry(const struct schema_layout *layout, const uint8_t *entry)
{
    const struct schema_op *ops = &schema_ops[layout->op_first];
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = 0; i < layout->present; i++)
        if (ops[i].flags & SCHEMA_ERROR) memcpy(&error, entry + ops[i].offset, sizeof error);
    return rank_of_error(error);
}

static void merge_entries(const struct schema_layout *layout, uint8_t *into, const uint8_t *from)
{
    enum answer_rank ours = rank_of_entry(layout, into), theirs = rank_of_entry(layout, from);
    if (theirs > ours) memcpy(into, from, schema_structs[layout->of].size);
    if (ours != RANK_SERVED || theirs != RANK_SERVED) return;
    for (const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present; op < end; op++) {
        if (!(op->flags & SCHEMA_ARRAY) || op->type != SCHEMA_STRUCT) continue;
        int32_t count = *array_count(into + op->offset);
        uint8_t *our_list, *their_list;
        memcpy(&our_list, into + op->offset, sizeof our_list);
        memcpy(&their_list, from + op->offset, sizeof their_list);
        if (count != *array_count_const(from + op->offset)) continue;
        for (int32_t i = 0; i < count; i++) {
            size_t at = (size_t)i * op_element_size(op);
            merge_entries(&schema_layouts[op->layout], our_list + at, their_list + at);
        }
    }
}

void answer_merge(int16_t api_key, int16_t api_version, void *into, const void *from)
{
    merge_entries(&schema_layouts[message_layout(api_response(api_key), api_version)], into, from);
}
