#include "proto/codec.h"

#include "common/checked.h"
#include "common/limits.h"
#include "common/map.h"
#include "proto/codec_hot.h"

const char *codec_name(enum kmsg kmsg)
{
    ASSERT(kmsg < KMSG_COUNT);
    return schema_names + schema_messages[kmsg].name;
}

bool codec_has_version(enum kmsg kmsg, int16_t version)
{
    ASSERT(kmsg < KMSG_COUNT);
    return schema_messages[kmsg].version_min <= version && version <= schema_messages[kmsg].version_max;
}

bool codec_is_flexible(enum kmsg kmsg, int16_t version)
{
    ASSERT(kmsg < KMSG_COUNT);
    return version >= schema_messages[kmsg].flexible_min;
}

size_t codec_struct_size(enum kmsg kmsg)
{
    ASSERT(kmsg < KMSG_COUNT);
    return schema_structs[schema_messages[kmsg].root].size;
}

/* ---- a field by its name ------------------------------------------------------------------------------------------- */

/* Finds an int32 that is neither tagged nor in an inner struct. NULL: there is none of that name. */
static const struct schema_op *find_op(enum kmsg kmsg, int16_t version, const char *name, enum schema_type type)
{
    const struct schema_layout *layout = &schema_layouts[message_layout(kmsg, version)];
    const struct schema_op *op = &schema_ops[layout->op_first];
    for (uint8_t i = 0; i < layout->present; i++, op++)
        if (op->type == type && !(op->flags & SCHEMA_ARRAY) && strcmp(schema_names + schema_fields[op->field].name, name) == 0) return op;
    return NULL;
}

struct slice codec_find_string(enum kmsg kmsg, int16_t version, const void *message, const char *name)
{
    const struct schema_op *op = find_op(kmsg, version, name, SCHEMA_STRING);
    ASSERT(op != NULL);
    return *(const struct slice *)(const void *)((const uint8_t *)message + op->offset);
}

int32_t *codec_find_i32(enum kmsg kmsg, int16_t version, void *message, const char *name)
{
    const struct schema_op *op = find_op(kmsg, version, name, SCHEMA_INT32);
    return op ? (int32_t *)(void *)((uint8_t *)message + op->offset) : NULL;
}

bool codec_begins_with(enum kmsg kmsg, int16_t version, const char *name)
{
    const struct schema_op *op = find_op(kmsg, version, name, SCHEMA_INT32);
    return op && op == &schema_ops[schema_layouts[message_layout(kmsg, version)].op_first];
}

static bool has_field(uint16_t index, const char *name)
{
    const struct schema_layout *layout = &schema_layouts[index];
    const struct schema_op *op = &schema_ops[layout->op_first], *end = op + layout->present + layout->tagged;
    for (; op < end; op++) {
        if (strcmp(schema_names + schema_fields[op->field].name, name) == 0) return true;
        if (op->type == SCHEMA_STRUCT && has_field(op->layout, name)) return true;
    }
    return false;
}

bool codec_has_field(enum kmsg kmsg, int16_t version, const char *name) { return has_field(message_layout(kmsg, version), name); }

/* ---- defaults ---------------------------------------------------------------------------------------------------- */

static void set_struct_defaults(uint16_t of, struct arena *arena, uint8_t *base)
{
    const struct schema_struct *s = &schema_structs[of];
    memset(base, 0, s->size);
    for (uint16_t i = 0; i < s->field_count; i++) {
        const struct schema_field *field = &schema_fields[s->field_first + i];
        bool is_zero = wire_sizes[field->type] && field->value == 0 && !(field->flags & SCHEMA_NULL_DEFAULT);
        if (!is_zero) field_set_default(field, arena, base + field->offset);
    }
}

/* If the default is not null, it is a struct with all defaults, allocated in the arena. Without an arena the pointer stays NULL. */
static void set_pointer_default(const struct schema_field *field, struct arena *arena, void *at)
{
    uint8_t *inner = NULL;
    if (!(field->flags & SCHEMA_NULL_DEFAULT) && arena) inner = arena_try_alloc(arena, schema_structs[field->of].size);
    if (inner) set_struct_defaults(field->of, arena, inner);
    *(void **)at = inner;
}

void field_set_default(const struct schema_field *field, struct arena *arena, void *at)
{
    bool is_null = field->flags & SCHEMA_NULL_DEFAULT;
    if (field->flags & SCHEMA_ARRAY) {
        *(void **)at = NULL;
        *array_count(at) = is_null ? -1 : 0;
        return;
    }
    switch ((enum schema_type)field->type) {
    case SCHEMA_BOOL: *(bool *)at = field->value != 0; return;
    case SCHEMA_INT8: *(int8_t *)at = (int8_t)field->value; return;
    case SCHEMA_INT16: *(int16_t *)at = (int16_t)field->value; return;
    case SCHEMA_UINT16: *(uint16_t *)at = (uint16_t)field->value; return;
    case SCHEMA_INT32: *(int32_t *)at = (int32_t)field->value; return;
    case SCHEMA_INT64: *(int64_t *)at = field->value; return;
    case SCHEMA_FLOAT64: *(double *)at = 0; return;
    case SCHEMA_UUID: *(struct uuid *)at = UUID_ZERO; return;
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_RECORDS: *(struct slice *)at = is_null ? SLICE_NULL : SLICE_LITERAL(""); return;
    case SCHEMA_STRUCT:
        if (field->flags & SCHEMA_POINTER)
            set_pointer_default(field, arena, at);
        else
            set_struct_defaults(field->of, arena, at);
        return;
    }
    UNREACHABLE();
}

static bool is_struct_default(uint16_t of, const uint8_t *base)
{
    const struct schema_struct *s = &schema_structs[of];
    for (uint16_t i = 0; i < s->field_count; i++) {
        const struct schema_field *field = &schema_fields[s->field_first + i];
        if (!field_is_default(field, base + field->offset)) return false;
    }
    return true;
}

bool field_is_default(const struct schema_field *field, const void *at)
{
    bool is_null = field->flags & SCHEMA_NULL_DEFAULT;
    if (field->flags & SCHEMA_ARRAY) return *array_count_const(at) == (is_null ? -1 : 0);
    switch ((enum schema_type)field->type) {
    case SCHEMA_BOOL: return *(const bool *)at == (field->value != 0);
    case SCHEMA_INT8: return *(const int8_t *)at == field->value;
    case SCHEMA_INT16: return *(const int16_t *)at == field->value;
    case SCHEMA_UINT16: return *(const uint16_t *)at == field->value;
    case SCHEMA_INT32: return *(const int32_t *)at == field->value;
    case SCHEMA_INT64: return *(const int64_t *)at == field->value;
    case SCHEMA_FLOAT64: return *(const double *)at == 0;
    case SCHEMA_UUID: return uuid_is_zero(*(const struct uuid *)at);
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_RECORDS: return slice_equal(*(const struct slice *)at, is_null ? SLICE_NULL : SLICE_LITERAL(""));
    case SCHEMA_STRUCT: {
        const void *inner = field->flags & SCHEMA_POINTER ? *(const void *const *)at : at;
        return inner ? !is_null && is_struct_default(field->of, inner) : is_null;
    }
    }
    UNREACHABLE();
}

void codec_init_struct(enum kmsg_struct of, void *at) { set_struct_defaults((uint16_t)of, NULL, at); }

void *codec_new(struct arena *arena, enum kmsg_struct of, size_t count)
{
    size_t size = schema_structs[of].size;
    uint8_t *structs = arena_calloc(arena, count, size);
    for (size_t i = 0; i < count; i++) set_struct_defaults((uint16_t)of, NULL, structs + i * size);
    return structs;
}

void codec_set_defaults(enum kmsg kmsg, void *message)
{
    ASSERT(kmsg < KMSG_COUNT);
    ASSERT(schema_messages[kmsg].version_max >= 0);
    set_struct_defaults(schema_messages[kmsg].root, NULL, message);
}

/* ---- decoding ---------------------------------------------------------------------------------------------------- */

struct decoder {
    struct reader r;
    struct arena *arena;
    bool is_over_budget;
    struct decode_limits *limits; /* NULL: none. They shrink with what is read. */
    const uint8_t *counted;       /* the bytes before this one have been taken from the limits */
    uint8_t copies;               /* for the next list */
};

static void decode_struct(struct decoder *d, uint16_t index, uint8_t *base);

static void *take_codec(struct decoder *d, size_t count, size_t size)
{
    size_t total = 0;
    void *memory = NULL;
    if (checked_mul_size(count, size, &total)) memory = arena_try_alloc(d->arena, total);
    if (memory) return memory;
    d->is_over_budget = true;
    reader_fail(&d->r);
    return NULL;
}

/* Takes `entries` and the bytes that were read from the limits. Fails if they are used up. */
static bool spend_limits(struct decoder *d, size_t entries)
{
    struct decode_limits *limits = d->limits;
    if (!limits || !reader_ok(&d->r)) return reader_ok(&d->r);
    size_t bytes = (size_t)(d->r.p - d->counted);
    limits->has_too_many_entries = entries > limits->entries;
    limits->has_too_many_bytes = bytes > limits->field_bytes;
    if (limits->has_too_many_entries || limits->has_too_many_bytes) {
        d->is_over_budget = true;
        reader_fail(&d->r);
        return false;
    }
    limits->entries -= entries;
    limits->field_bytes -= bytes;
    d->counted = d->r.p;
    return true;
}

/* Reads the length of a string, bytes or array. -1 means null. Fails if null is not allowed here, or if the length is below -1. */
static int64_t decode_length(struct decoder *d, const struct schema_op *op, bool is_short)
{
    int64_t length;
    if (op->flags & SCHEMA_COMPACT)
        length = (int64_t)reader_uvarint32(&d->r) - 1;
    else
        length = is_short ? reader_i16(&d->r) : reader_i32(&d->r);
    if (length < -1 || (length == -1 && !(op->flags & SCHEMA_NULLABLE))) reader_fail(&d->r);
    return reader_ok(&d->r) ? length : -1;
}

static void decode_slice(struct decoder *d, const struct schema_op *op, struct slice *out)
{
    int64_t length = decode_length(d, op, op->type == SCHEMA_STRING);
    if (op->type == SCHEMA_STRING && length > STRING_MAX) reader_fail(&d->r);
    *out = length < 0 ? SLICE_NULL : reader_bytes(&d->r, (size_t)length);
    if (d->limits && op->type == SCHEMA_RECORDS) d->counted += out->n;
}

/* Reads a nullable struct that is no array element. It begins with a byte, which is negative if the struct is null. */
static void decode_pointer(struct decoder *d, const struct schema_op *op, void **out)
{
    *out = NULL;
    if ((op->flags & SCHEMA_NULLABLE) && reader_i8(&d->r) < 0) return;
    if (reader_ok(&d->r)) *out = take_codec(d, 1, schema_structs[schema_layouts[op->layout].of].size);
    if (*out) decode_struct(d, op->layout, *out);
}

static void decode_scalar(struct decoder *d, const struct schema_op *op, void *at)
{
    switch ((enum schema_type)op->type) {
    case SCHEMA_BOOL: *(bool *)at = reader_i8(&d->r) != 0; return;
    case SCHEMA_INT8: *(int8_t *)at = reader_i8(&d->r); return;
    case SCHEMA_INT16: *(int16_t *)at = reader_i16(&d->r); return;
    case SCHEMA_UINT16: *(uint16_t *)at = reader_u16(&d->r); return;
    case SCHEMA_INT32: *(int32_t *)at = reader_i32(&d->r); return;
    case SCHEMA_INT64: *(int64_t *)at = reader_i64(&d->r); return;
    case SCHEMA_FLOAT64: {
        int64_t bits = reader_i64(&d->r);
        memcpy(at, &bits, sizeof bits);
        return;
    }
    case SCHEMA_UUID: {
        struct slice bytes = reader_bytes(&d->r, sizeof(struct uuid));
        if (bytes.p) memcpy(at, bytes.p, bytes.n);
        return;
    }
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_RECORDS: decode_slice(d, op, at); return;
    case SCHEMA_STRUCT:
        if (op->flags & SCHEMA_POINTER)
            decode_pointer(d, op, at);
        else
            decode_struct(d, op->layout, at);
        return;
    }
    UNREACHABLE();
}

/* The least size of an encoded element. With it a count is checked against the bytes left, before anything is allocated. */
static size_t element_wire_min(const struct schema_op *op)
{
    if (op->type == SCHEMA_STRUCT) return max_size(schema_layouts[op->layout].size_min, 1);
    if (wire_sizes[op->type]) return wire_sizes[op->type];
    return op->flags & SCHEMA_COMPACT ? 1 : 2;
}

/* How often the entry has come, this time included. */
static size_t count_copy(struct decoder *d, struct map *seen, struct slice entry)
{
    size_t *count = map_get(seen, entry);
    if (!count) map_put(seen, entry, count = arena_alloc(d->arena, sizeof *count));
    return ++*count;
}

/* Returns how many are kept. An entry is paid for before it is read, so that one whose inner list passes a limit is kept, too. */
static size_t decode_entries(struct decoder *d, const struct schema_op *op, size_t count, uint8_t *elements)
{
    const struct schema_op element = op_element(op);
    size_t size = op_element_size(op), cost = size > 1, kept = 0;
    uint8_t copies = d->limits ? d->copies : 0;
    struct map seen = {.seed = copies ? d->limits->seed : 0};
    d->copies = 0;
    for (size_t i = 0; i < count && spend_limits(d, cost); i++) {
        const uint8_t *start = d->r.p;
        decode_scalar(d, &element, elements + kept * size);
        if (copies && count > copies && reader_ok(&d->r) && count_copy(d, &seen, slice_make(start, (size_t)(d->r.p - start))) > copies)
            d->limits->entries += cost;
        else
            kept++;
    }
    d->copies = copies;
    if (copies) map_deinit(&seen);
    return kept;
}

static void decode_array(struct decoder *d, const struct schema_op *op, void *at)
{
    int64_t count = decode_length(d, op, false);
    *array_count(at) = count < 0 ? -1 : 0;
    *(void **)at = NULL;
    if (count <= 0) return;
    if (count > ARRAY_COUNT_MAX || (uint64_t)count > d->r.left / element_wire_min(op)) {
        reader_fail(&d->r);
        return;
    }
    size_t size = op_element_size(op);
    uint8_t *elements = take_codec(d, d->limits && size > 1 ? min_size((size_t)count, d->limits->entries) : (size_t)count, size);
    if (!elements) return;
    *(void **)at = elements;
    *array_count(at) = (int32_t)decode_entries(d, op, (size_t)count, elements);
}

static void decode_field(struct decoder *d, const struct schema_op *op, void *at)
{
    if (op->flags & SCHEMA_ARRAY)
        decode_array(d, op, at);
    else
        decode_scalar(d, op, at);
}

/* Reads a tagged field, whose value must fill `bytes` exactly. */
static void decode_tagged(struct decoder *d, const struct schema_op *op, struct slice bytes, void *at)
{
    struct decoder inner = {.r = reader_make(bytes), .arena = d->arena, .limits = d->limits, .counted = d->counted};
    if ((op->flags & SCHEMA_POINTER) && (op->flags & SCHEMA_NULLABLE) && slice_equal(bytes, SLICE_LITERAL("\0"))) {
        *(void **)at = NULL; /* under a tag a null struct is 0, elsewhere -1 */
        return;
    }
    decode_field(&inner, op, at);
    if (!reader_done(&inner.r)) reader_fail(&d->r);
    d->is_over_budget |= inner.is_over_budget;
    d->counted = inner.counted;
}

/* Skips unknown tags, since newer peers may add fields to a version in this way. */
static void decode_tags(struct decoder *d, const struct schema_layout *layout, uint8_t *base)
{
    const struct schema_op *op = &schema_ops[layout->op_first + layout->present];
    const struct schema_op *end = op + layout->tagged;
    uint32_t count = reader_uvarint32(&d->r);
    if (count > TAG_COUNT_MAX || count > d->r.left / 2) reader_fail(&d->r);
    int64_t previous = -1;
    for (uint32_t i = 0; i < count && reader_ok(&d->r); i++) {
        uint32_t tag = reader_uvarint32(&d->r);
        struct slice bytes = reader_bytes(&d->r, reader_uvarint32(&d->r));
        if (tag <= previous) reader_fail(&d->r);
        previous = tag;
        while (op < end && op->tag < tag) op++;
        if (reader_ok(&d->r) && op < end && op->tag == tag) decode_tagged(d, op, bytes, base + op->offset);
    }
}

static void decode_struct(struct decoder *d, uint16_t index, uint8_t *base)
{
    const struct schema_layout *layout = &schema_layouts[index];
    const struct schema_op *op = &schema_ops[layout->op_first];
    const struct schema_op *present_end = op + layout->present, *end = present_end + layout->tagged + layout->absent;
    for (; op < present_end; op++) decode_field(d, op, base + op->offset);
    for (; op < end; op++) field_set_default(&schema_fields[op->field], d->arena, base + op->offset);
    if (layout->is_flexible) decode_tags(d, layout, base);
}

size_t codec_decode_budget(size_t wire_size)
{
    if (wire_size > (DECODE_BYTES_MAX - DECODE_BUDGET_BASE) / DECODE_BUDGET_FACTOR) return DECODE_BYTES_MAX;
    return wire_size * DECODE_BUDGET_FACTOR + DECODE_BUDGET_BASE;
}

/* After false the message is zeroed, and the arena is as it was. `field_bytes` limits all of the input but its records. */
static ALWAYS_INLINE bool decode_hot(enum kmsg kmsg, int16_t version, struct hot_reader *in, size_t field_bytes, void *message)
{
    const struct hot_codec *hot = hot_codec_of(kmsg);
    const size_t size = (size_t)(in->end - in->at);
    if (!hot) return false;
    const struct arena_mark mark = in->arena ? arena_mark(in->arena) : (struct arena_mark){0};
    if (hot->decode(version, in, message) && size - in->records <= field_bytes) return true;
    if (in->arena) arena_rewind(in->arena, mark);
    memset(message, 0, codec_struct_size(kmsg));
    return false;
}

static struct hot_reader hot_reader_of(struct slice bytes, struct arena *arena, size_t entries)
{
    return (struct hot_reader){.at = bytes.p, .end = bytes.n ? bytes.p + bytes.n : bytes.p, .arena = arena, .entries = entries};
}

enum err codec_decode(enum kmsg kmsg, int16_t version, struct reader *r, struct arena *arena, void *message)
{
    uint16_t layout = message_layout(kmsg, version);
    struct hot_reader in = hot_reader_of((struct slice){r->p, r->left}, arena, SIZE_MAX);
    memset(message, 0, codec_struct_size(kmsg));
    if (decode_hot(kmsg, version, &in, SIZE_MAX, message)) {
        (void)reader_bytes(r, (size_t)(in.at - r->p));
        return ERR_OK;
    }
    struct decoder d = {.r = *r, .arena = arena};
    decode_struct(&d, layout, message);
    *r = d.r;
    if (reader_ok(r)) return ERR_OK;
    return d.is_over_budget ? ERR_LIMIT : ERR_CORRUPT;
}

enum err codec_decode_exact(enum kmsg kmsg, int16_t version, struct slice bytes, struct arena *arena, void *message)
{
    struct reader r = reader_make(bytes);
    enum err err = codec_decode(kmsg, version, &r, arena, message);
    if (err) return err;
    return reader_done(&r) ? ERR_OK : ERR_CORRUPT;
}

enum err codec_decode_request(enum kmsg kmsg, int16_t version, struct slice bytes, struct arena *arena, void *message)
{
    struct reader r = reader_make(bytes);
    return codec_decode(kmsg, version, &r, arena, message);
}

enum err codec_decode_limited(enum kmsg kmsg, int16_t version, struct slice bytes, struct decode_limits *limits, struct arena *arena,
                              void *message)
{
    uint16_t layout = message_layout(kmsg, version);
    struct hot_reader in = hot_reader_of(bytes, arena, limits->entries);
    memset(message, 0, codec_struct_size(kmsg));
    if (limits->copies == 0 && decode_hot(kmsg, version, &in, limits->field_bytes, message)) {
        limits->entries = in.entries;
        limits->field_bytes -= bytes.n - in.records;
        limits->has_too_many_entries = limits->has_too_many_bytes = false;
        return ERR_OK;
    }
    struct decoder d = {.r = reader_make(bytes), .arena = arena, .limits = limits, .counted = bytes.p, .copies = limits->copies};
    decode_struct(&d, layout, message);
    (void)reader_bytes(&d.r, d.r.left); /* bytes behind the message would be forwarded with it */
    if (spend_limits(&d, 0)) return ERR_OK;
    return d.is_over_budget ? ERR_LIMIT : ERR_CORRUPT;
}
