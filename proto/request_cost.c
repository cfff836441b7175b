/* See request_cost.h. */
#include "proto/request_cost.h"

#include "common/checked.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/codec_fields.h"
#include "proto/errors.h"
#include "proto/refusal.h"

#define BYTES_PER_PARTITION 128
#define REFUSED_ENTRIES_MAX 1000
#define REFUSED_BYTES_MAX   (256u << 10)
#define FILTER_ENTRIES_MAX  1000 /* each is compared with all groups or transactions */

#define FIELD_COPIES         5    /* A request that a broker forwards to the controller in its own process is copied most often. */
#define COPIES_AFTER_FORWARD 2    /* The other copies exist by the time the controller decodes it. */
#define WORK_BYTES_PER_ENTRY 1024 /* A costly handler, such as that of WriteTxnMarkers, takes about this much. */
#define SMALL_FIELD_BYTES    ((size_t)2 << 20)

/* ---- decoding ---- */

/* How many copies of an entry make a difference to Kafka's answer. 0: all do. */
static uint8_t copies_that_count(int16_t api_key)
{
    switch (api_key) {
    case API_METADATA:
    case API_DESCRIBE_TOPIC_PARTITIONS:
    case API_DELETE_GROUPS:
    case API_LIST_GROUPS: return 1;
    case API_DELETE_TOPICS: return 2; /* the second one is an error */
    default: return 0;
    }
}

/* A client may name each partition of the cluster, with its topic. */
static size_t entries_allowed(const struct request_cost *cost)
{
    size_t entries = budget_size(BUDGET_REQUEST_ENTRIES, cost->memory_limit_bytes, 1) + 2 * (size_t)cost->partition_count;
    switch (cost->api_key) {
    case API_LIST_GROUPS: return FILTER_ENTRIES_MAX;
    case API_CREATE_TOPICS:
    case API_CREATE_PARTITIONS:
    case API_ALTER_PARTITION_REASSIGNMENTS: return 3 * entries; /* with replicas and settings */
    default: return entries;
    }
}

static size_t field_bytes_allowed(const struct request_cost *cost)
{
    size_t partitions =
        min_size((size_t)cost->partition_count, TOPIC_PARTITIONS_MAX); /* a forwarded request must fit a controller's frame */
    return budget_size(BUDGET_REQUEST_FIELD_BYTES, cost->memory_limit_bytes, 1) + partitions * BYTES_PER_PARTITION;
}

/* Many entries only make the process release its free memory. They are no reason to refuse a request, because a node that is nearly full
 * must still serve clients that use many partitions. */
static bool has_memory_for_work(struct request_cost *cost, size_t field_bytes, size_t entries)
{
    size_t copies = cost->is_forwarded ? COPIES_AFTER_FORWARD : FIELD_COPIES;
    size_t wanted = (copies * field_bytes) + (WORK_BYTES_PER_ENTRY * entries);
    if (wanted <= copies * SMALL_FIELD_BYTES || !cost->spare_bytes) return true;
    size_t allowed = max_size((size_t)cost->spare_bytes((int64_t)wanted) / copies, SMALL_FIELD_BYTES);
    if (field_bytes <= allowed) return true;
    cost->budget = BUDGET_REQUEST_FIELD_BYTES;
    cost->size = allowed;
    cost->is_short_of_memory = true;
    return false;
}

enum err request_decode(struct request_cost *cost, struct slice body, struct arena *arena, void **message)
{
    enum kmsg kmsg = api_request(cost->api_key);
    const struct decode_limits all = {.entries = entries_allowed(cost),
                                      .field_bytes = field_bytes_allowed(cost),
                                      .copies = copies_that_count(cost->api_key),
                                      .seed = cost->seed};
    struct decode_limits left = all;
    *message = arena_alloc(arena, codec_struct_size(kmsg));
    enum err err = codec_decode_limited(kmsg, cost->api_version, body, &left, arena, *message);
    cost->budget = left.has_too_many_bytes ? BUDGET_REQUEST_FIELD_BYTES : BUDGET_REQUEST_ENTRIES;
    cost->size = left.has_too_many_bytes ? all.field_bytes : all.entries;
    if (err != ERR_OK) return err;
    return has_memory_for_work(cost, all.field_bytes - left.field_bytes, all.entries - left.entries) ? ERR_OK : ERR_LIMIT;
}

/* ---- repeats ---- */

static uint64_t hash_field(uint64_t seed, const struct schema_op *op, const void *at)
{
    if (op->type == SCHEMA_STRING) return map_hash(seed, *(const struct slice *)at);
    return map_hash(seed, slice_make(at, wire_sizes[op->type]));
}

/* A struct is named by its first field. If that is a single byte, such as the type of a resource, the next one belongs to it. */
static uint64_t hash_entry_name(uint64_t seed, const struct schema_op *list, const uint8_t *entry)
{
    if (list->type != SCHEMA_STRUCT) return hash_field(seed, list, entry);
    const struct schema_layout *layout = &schema_layouts[list->layout];
    for (const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present; op < end && !(op->flags & SCHEMA_ARRAY);
         op++) {
        seed = hash_field(seed, op, entry + op->offset);
        if (wire_sizes[op->type] != 1) break;
    }
    return seed;
}

static bool list_has_repeats(uint64_t seed, const struct schema_op *list, const uint8_t *entries, size_t count)
{
    uint64_t *names = mem_calloc(count, sizeof *names);
    size_t i = 0;
    LOCAL_MAP(seen, seed);
    for (; i < count; i++) {
        names[i] = hash_entry_name(seed, list, entries + i * op_element_size(list));
        if (map_get(&seen, MAP_KEY(&names[i]))) break;
        map_put(&seen, MAP_KEY(&names[i]), names);
    }
    mem_free(names);
    return i < count;
}

static bool struct_has_repeats(uint64_t seed, uint16_t layout_index, const uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[layout_index];
    for (const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present; op < end; op++) {
        if (!(op->flags & SCHEMA_ARRAY) || op_element_size(op) == 1) continue;
        const uint8_t *entries = *(const uint8_t *const *)(const void *)(base + op->offset);
        int32_t count = *array_count_const(base + op->offset);
        if (count > 1 && list_has_repeats(seed, op, entries, (size_t)count)) return true;
        for (int32_t i = 0; op->type == SCHEMA_STRUCT && i < count; i++)
            if (struct_has_repeats(seed, op->layout, entries + (size_t)i * op_element_size(op))) return true;
    }
    return false;
}

size_t request_response_budget(struct request_cost *cost, const void *message)
{
    bool has_repeats = message && copies_that_count(cost->api_key) == 0 &&
                       struct_has_repeats(cost->seed, message_layout(api_request(cost->api_key), cost->api_version), message);
    cost->budget = has_repeats ? BUDGET_REPEATED_ANSWER_BYTES : BUDGET_ANSWER_BYTES;
    cost->size = budget_size(cost->budget, cost->memory_limit_bytes, 1);
    return cost->size;
}

/* ---- refusing ---- */

static struct slice explain_cost(const struct request_cost *cost, struct arena *arena)
{
    const char *api = api_name(cost->api_key);
    if (cost->is_short_of_memory)
        return arena_printf(arena,
                            "This %s has more than %zu bytes without its records, and the node is too short of memory for that: split it, "
                            "or give the node more memory.",
                            api, cost->size);
    if (cost->budget == BUDGET_REQUEST_ENTRIES)
        return arena_printf(arena, "This %s has more than %zu list entries: split it.", api, cost->size);
    if (cost->budget == BUDGET_REQUEST_FIELD_BYTES)
        return arena_printf(arena, "This %s has more than %zu bytes without its records: split it.", api, cost->size);
    if (cost->budget == BUDGET_REPEATED_ANSWER_BYTES)
        return arena_printf(arena, "This %s has repeats, and its response takes more than %zu bytes: name each thing once.", api,
                            cost->size);
    return arena_printf(arena, "The response to this %s takes more than %zu bytes: ask for less at a time.", api, cost->size);
}

/* A refusal whose lists are empty would look like a success. */
static bool struct_has_error(uint16_t layout_index, const uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[layout_index];
    for (const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present; op < end; op++) {
        const void *at = base + op->offset;
        if ((op->flags & SCHEMA_ERROR) && *(const int16_t *)at != KAFKA_NONE) return true;
        bool has_entry = (op->flags & SCHEMA_ARRAY) && op->type == SCHEMA_STRUCT && *array_count_const(at) > 0;
        if (has_entry && struct_has_error(op->layout, *(const uint8_t *const *)at)) return true;
    }
    return false;
}

static bool write_cost_refusal(const struct request_cost *cost, struct slice body, struct slice text, struct arena *arena,
                               struct writer *out)
{
    struct decode_limits limits = {.entries = REFUSED_ENTRIES_MAX, .field_bytes = REFUSED_BYTES_MAX};
    int16_t key = cost->api_key, version = cost->api_version;
    void *message = arena_alloc(arena, codec_struct_size(api_request(key)));
    void *response = arena_alloc(arena, codec_struct_size(api_response(key)));
    if (codec_decode_limited(api_request(key), version, body, &limits, arena, message) == ERR_CORRUPT) return false;
    if (key == API_PRODUCE && ((const struct produce_request *)message)->acks == 0) return false;
    return refusal_is_possible(key, version) && refusal_fill(key, version, message, KAFKA_INVALID_REQUEST, text, arena, response) &&
           struct_has_error(message_layout(api_response(key), version), response) &&
           codec_encode_answer(key, version, response, out) == ERR_OK;
}

bool request_refuse_cost(const struct request_cost *cost, struct slice body, struct budget_watch *watch, const char *principal,
                         const char *address, struct writer *response)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct slice text = explain_cost(cost, &arena);
    budget_reached(watch, cost->budget, "%.200s at %s is refused. %.*s", principal, address, SLICE_ARG(text));
    return !slice_is_null(body) && write_cost_refusal(cost, body, text, &arena, response);
}
