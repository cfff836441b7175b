#include "proto/refusal.h"

#include "proto/api.h"
#include "proto/codec.h"
#include "proto/codec_fields.h"

#define ARENA_SLACK 16 /* the arena rounds allocations up by less than this */

/* A struct in a message, with its layout at the message's version. */
struct part {
    uint16_t layout;
    uint8_t *base;
};
struct const_part {
    uint16_t layout;
    const uint8_t *base;
};

static const struct schema_op *ops_of(uint16_t layout, size_t *count)
{
    *count = (size_t)schema_layouts[layout].present + schema_layouts[layout].tagged;
    return &schema_ops[schema_layouts[layout].op_first];
}

static bool is_message(const struct schema_op *op)
{
    return op->type == SCHEMA_STRING && strcmp(schema_names + schema_fields[op->field].name, "error_message") == 0;
}
static bool is_list_of_structs(const struct schema_op *op) { return (op->flags & SCHEMA_ARRAY) && op->type == SCHEMA_STRUCT; }

/* ---- finding the error fields ------------------------------------------------------------------------------------ */

static const struct schema_op *find_error(uint16_t layout)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(layout, &count);
    for (size_t i = 0; i < count; i++)
        if (ops[i].flags & SCHEMA_ERROR) return &ops[i];
    return NULL;
}

/* How deep the lists are nested down to the innermost one with an error field. 0: no list has one. */
static int error_depth(uint16_t layout)
{
    size_t count = 0;
    int depth = 0;
    const struct schema_op *ops = ops_of(layout, &count);
    for (size_t i = 0; i < count; i++) {
        if (!is_list_of_structs(&ops[i])) continue;
        int inner = error_depth(ops[i].layout);
        if (inner == 0 && !find_error(ops[i].layout)) continue;
        if (inner + 1 > depth) depth = inner + 1;
    }
    return depth;
}

bool refusal_is_possible(int16_t api_key, int16_t api_version)
{
    if (!api_is_known(api_key) || !api_has_version(api_key, api_version) || !codec_has_version(api_response(api_key), api_version))
        return false;
    uint16_t layout = message_layout(api_response(api_key), api_version);
    return find_error(layout) || error_depth(layout) > 0;
}

/* ---- copying names from the request ------------------------------------------------------------------------------ */

static int list_depth(const struct schema_op *op)
{
    size_t count = 0;
    int depth = 0;
    if (!(op->flags & SCHEMA_ARRAY)) return 0;
    if (op->type != SCHEMA_STRUCT) return 1;
    const struct schema_op *ops = ops_of(op->layout, &count);
    for (size_t i = 0; i < count; i++) {
        int inner = list_depth(&ops[i]);
        if (inner > depth) depth = inner;
    }
    return depth + 1;
}

/* Finds the field that names an element: its first field of this type that is no error, list, struct or error message. */
static const struct schema_op *find_name(uint16_t layout, enum schema_type type)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(layout, &count);
    for (size_t i = 0; i < count; i++) {
        bool is_plain = !(ops[i].flags & (SCHEMA_ARRAY | SCHEMA_ERROR | SCHEMA_POINTER)) && ops[i].type == type;
        if (is_plain && !is_message(&ops[i])) return &ops[i];
    }
    return NULL;
}

static void copy_name(const struct schema_op *from, const void *value, struct part to)
{
    const struct schema_op *name = find_name(to.layout, (enum schema_type)from->type);
    if (name) memcpy(to.base + name->offset, value, op_element_size(from));
}

/* Finds the plain field of the layout that has the same name and type as `field`. */
static const struct schema_op *find_equal_field(uint16_t layout, const struct schema_op *field)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(layout, &count);
    if (field->type == SCHEMA_STRUCT || (field->flags & (SCHEMA_ARRAY | SCHEMA_ERROR))) return NULL;
    const char *name = schema_names + schema_fields[field->field].name;
    for (size_t i = 0; i < count; i++)
        if (ops[i].type == field->type && !(ops[i].flags & SCHEMA_ARRAY) &&
            strcmp(schema_names + schema_fields[ops[i].field].name, name) == 0)
            return &ops[i];
    return NULL;
}

/* Copies all fields that have the same name and type in both structs. */
static void copy_equal(struct const_part from, struct part to)
{
    size_t count = 0;
    const struct schema_op *ours = ops_of(to.layout, &count);
    for (size_t i = 0; i < count; i++) {
        const struct schema_op *theirs = find_equal_field(from.layout, &ours[i]);
        if (theirs) memcpy(to.base + ours[i].offset, from.base + theirs->offset, op_element_size(&ours[i]));
    }
}

/* Whether the elements of the request's list have the field that names those of the response's list. */
static bool is_answered_by(const struct schema_op *asked, const struct schema_op *answered)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(answered->layout, &count);
    for (size_t i = 0; i < count; i++)
        if (!(ops[i].flags & SCHEMA_ERROR) && !is_message(&ops[i])) return find_equal_field(asked->layout, &ops[i]) != NULL;
    return false;
}

/* ---- the answer ---------------------------------------------------------------------------------------------------- */

struct refusal_fill {
    struct arena *arena;
    int16_t error;
    struct slice message;
    bool is_too_much;
};

static void fill_lists(struct refusal_fill *refusal, struct const_part request, struct part response);

/* Allocates a list of the response. NULL: the arena has no room for it. */
static void *new_refusal_list(struct refusal_fill *refusal, enum kmsg_struct of, size_t element_size, size_t count)
{
    refusal->is_too_much |= count > arena_room(refusal->arena) / (element_size + ARENA_SLACK);
    return refusal->is_too_much ? NULL : codec_new(refusal->arena, of, count);
}

static void fill_error(const struct refusal_fill *refusal, struct part to)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(to.layout, &count);
    for (size_t i = 0; i < count; i++) {
        if (ops[i].flags & SCHEMA_ERROR)
            *(int16_t *)(void *)(to.base + ops[i].offset) = refusal->error;
        else if (is_message(&ops[i]))
            *(struct slice *)(void *)(to.base + ops[i].offset) = refusal->message;
    }
}

static void fill_element(struct refusal_fill *refusal, const struct schema_op *from, const uint8_t *value, struct part to)
{
    fill_error(refusal, to);
    if (from->type != SCHEMA_STRUCT) {
        copy_name(from, value, to);
        return;
    }
    struct const_part request = {from->layout, value};
    const struct schema_op *name = find_name(from->layout, SCHEMA_STRING);
    if (name) copy_name(name, value + name->offset, to);
    copy_equal(request, to);
    fill_lists(refusal, request, to);
}

/* Makes an element of the response's `list` for each element of the request's lists that are nested as deep. In a deeper list of the
 * request that has other names, the lists inside it are used instead. Returns the number of elements. If `next` is NULL, only counts them.
 */
static size_t take_lists(struct refusal_fill *refusal, struct const_part request, int depth, const struct schema_op *list, uint8_t *next)
{
    size_t count = 0, taken = 0;
    const struct schema_op *ops = ops_of(request.layout, &count);
    for (size_t i = 0; i < count; i++) {
        int found = list_depth(&ops[i]);
        const uint8_t *elements = found ? *(const uint8_t *const *)(const void *)(request.base + ops[i].offset) : NULL;
        int32_t element_count = found ? *array_count_const(request.base + ops[i].offset) : 0;
        const struct schema_op element = op_element(&ops[i]);
        for (int32_t k = 0; k < element_count; k++) {
            const uint8_t *value = elements + (size_t)k * op_element_size(&ops[i]);
            if (found > depth && !is_answered_by(&ops[i], list)) {
                size_t at = taken * op_element_size(list);
                taken += take_lists(refusal, (struct const_part){ops[i].layout, value}, depth, list, next ? next + at : NULL);
                continue;
            }
            if (next) fill_element(refusal, &element, value, (struct part){list->layout, next + taken * op_element_size(list)});
            taken++;
        }
    }
    return taken;
}

static void fill_lists(struct refusal_fill *refusal, struct const_part request, struct part response)
{
    size_t count = 0;
    const struct schema_op *ops = ops_of(response.layout, &count);
    for (size_t i = 0; i < count; i++) {
        if (!is_list_of_structs(&ops[i])) continue;
        int depth = error_depth(ops[i].layout) + 1;
        if (depth == 1 && !find_error(ops[i].layout)) continue;
        size_t size = take_lists(refusal, request, depth, &ops[i], NULL);
        uint8_t *elements = new_refusal_list(refusal, (enum kmsg_struct)schema_layouts[ops[i].layout].of, op_element_size(&ops[i]), size);
        if (refusal->is_too_much) return;
        (void)take_lists(refusal, request, depth, &ops[i], elements);
        *(uint8_t **)(void *)(response.base + ops[i].offset) = elements;
        *array_count(response.base + ops[i].offset) = (int32_t)size;
    }
}

/* ---- answers that the layouts do not tell ---- */

#define NEW_LIST(refusal, name, count) new_refusal_list(refusal, KMSG_STRUCT_##name, sizeof(struct name), (size_t)(count))

/* An entry is named by a list. */
static void name_quota_entries(struct refusal_fill *refusal, const struct alter_client_quotas_request *request,
                               struct alter_client_quotas_response *response)
{
    response->entries = NEW_LIST(refusal, alter_client_quotas_response_entries, request->entries_count);
    response->entries_count = request->entries_count;
    for (int32_t i = 0; !refusal->is_too_much && i < request->entries_count; i++) {
        const struct alter_client_quotas_request_entries *asked = &request->entries[i];
        struct alter_client_quotas_response_entity *entity = NEW_LIST(refusal, alter_client_quotas_response_entity, asked->entity_count);
        for (int32_t k = 0; entity && k < asked->entity_count; k++)
            entity[k] = (struct alter_client_quotas_response_entity){.entity_type = asked->entity[k].entity_type,
                                                                     .entity_name = asked->entity[k].entity_name};
        response->entries[i] = (struct alter_client_quotas_response_entries){
            .error_code = refusal->error, .error_message = refusal->message, .entity = entity, .entity_count = asked->entity_count};
    }
}

/* Java's client reports the error only if each partition is there. */
static void list_reassignments(struct refusal_fill *refusal, const struct alter_partition_reassignments_request *request,
                               struct alter_partition_reassignments_response *response)
{
    response->responses = NEW_LIST(refusal, alter_partition_reassignments_response_responses, request->topics_count);
    response->responses_count = request->topics_count;
    for (int32_t i = 0; !refusal->is_too_much && i < request->topics_count; i++) {
        const struct alter_partition_reassignments_request_topics *asked = &request->topics[i];
        struct alter_partition_reassignments_response_responses *to = &response->responses[i];
        to->name = asked->name;
        to->partitions = NEW_LIST(refusal, alter_partition_reassignments_response_partitions, asked->partitions_count);
        to->partitions_count = asked->partitions_count;
        for (int32_t k = 0; to->partitions && k < asked->partitions_count; k++)
            to->partitions[k] = (struct alter_partition_reassignments_response_partitions){
                .partition_index = asked->partitions[k].partition_index, .error_code = refusal->error};
    }
}

bool refusal_fill(int16_t api_key, int16_t api_version, const void *request, int16_t error, struct slice message, struct arena *arena,
                  void *response)
{
    struct refusal_fill refusal = {.arena = arena, .error = error, .message = message};
    struct part to = {message_layout(api_response(api_key), api_version), response};
    codec_set_defaults(api_response(api_key), response);
    const struct schema_op *top_error = find_error(to.layout);
    if (top_error) fill_error(&refusal, to);
    if (api_key == API_ALTER_CLIENT_QUOTAS)
        name_quota_entries(&refusal, request, response);
    else if (!top_error || top_error->tag > 0) /* a tagged one is Skiff's own, which Kafka's clients do not read */
        fill_lists(&refusal, (struct const_part){message_layout(api_request(api_key), api_version), request}, to);
    if (api_key == API_ALTER_PARTITION_REASSIGNMENTS) list_reassignments(&refusal, request, response);
    return !refusal.is_too_much;
}
