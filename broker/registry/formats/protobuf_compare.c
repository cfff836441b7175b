/* The rules of Confluent's registry for Protobuf. Messages are paired by name, fields by number. Enums, options and services do not count.
 * A message of a reference is compared when a field uses it, and each such pair once. */
#include "broker/registry/formats/protobuf_internal.h"
#include "common/array.h"

struct pb_comparison {
    struct work *work;
    struct sides sides;
    const struct pb_node *reader_file, *writer_file;
    struct map *pairs;
};

/* Types of one family can read each other's bytes. */
enum pb_family { PB_VARINT, PB_ZIGZAG, PB_TEXT, PB_FIXED32, PB_FIXED64, PB_FLOAT, PB_DOUBLE, PB_NESTED };

static enum pb_family pb_family_of(const struct pb_type *type)
{
    static const struct {
        const char *name;
        enum pb_family family;
    } scalars[] = {{"sint32", PB_ZIGZAG},   {"sint64", PB_ZIGZAG},    {"string", PB_TEXT},     {"bytes", PB_TEXT},
                   {"fixed32", PB_FIXED32}, {"sfixed32", PB_FIXED32}, {"fixed64", PB_FIXED64}, {"sfixed64", PB_FIXED64},
                   {"float", PB_FLOAT},     {"double", PB_DOUBLE}};
    if (!type->scalar) return type->target && type->target->kind == PB_ENUM ? PB_VARINT : PB_NESTED;
    for (size_t i = 0; i < ARRAY_COUNT(scalars); i++) {
        if (slice_equal_str(type->name, scalars[i].name)) return scalars[i].family;
    }
    return PB_VARINT;
}

/* Without the package. */
static struct slice pb_local_name(const struct pb_node *message)
{
    size_t package = message->file->name.n ? message->file->name.n + 1 : 0;
    return slice_make(message->full_name.p + package, message->full_name.n - package);
}

static bool pb_same_named_type(struct work *work, const struct pb_type *reader, const struct pb_type *writer)
{
    const struct pb_node *one = reader->target, *other = writer->target;
    if (!one || !other) return work_same(work, reader->name, writer->name);
    if (one->file->is_built_in || other->file->is_built_in) return work_same(work, one->full_name, other->full_name);
    return work_same(work, pb_local_name(one), pb_local_name(other));
}

static void pb_compare_messages(struct pb_comparison *c, const struct pb_node *reader, const struct pb_node *writer,
                                const struct place *at);

static void pb_compare_types(struct pb_comparison *c, const struct pb_type *reader, const struct pb_type *writer, const struct place *at)
{
    enum pb_family reading = pb_family_of(reader), writing = pb_family_of(writer);
    if (reading != writing || (reading == PB_NESTED && !pb_same_named_type(c->work, reader, writer))) {
        const char *type = reading == writing                             ? "FIELD_NAMED_TYPE_CHANGED"
                           : reading == PB_NESTED || writing == PB_NESTED ? "FIELD_KIND_CHANGED"
                                                                          : "FIELD_SCALAR_KIND_CHANGED";
        work_report(c->work, type, at, "the type %.*s of the %s schema cannot read the type %.*s of the %s schema", BRIEF(reader->name),
                    c->sides.reader, BRIEF(writer->name), c->sides.writer);
        return;
    }
    const struct pb_node *one = reader->target, *other = writer->target;
    if (reading != PB_NESTED || !one || !other || one->file->is_built_in || other->file->is_built_in) return;
    if (one->file != c->reader_file || other->file != c->writer_file) pb_compare_messages(c, one, other, at);
}

static void pb_compare_fields(struct pb_comparison *c, const struct pb_node *reader, const struct pb_node *writer, const struct place *at)
{
    const struct pb_type *reader_key, *reader_value, *writer_key, *writer_value;
    bool reads_map = pb_map_types(reader, &reader_key, &reader_value), writes_map = pb_map_types(writer, &writer_key, &writer_value);
    if (reads_map != writes_map) {
        work_report(c->work, "FIELD_KIND_CHANGED", at, "field %d is a map only in the %s schema", (int)reader->number,
                    reads_map ? c->sides.reader : c->sides.writer);
        return;
    }
    if (reads_map) pb_compare_types(c, reader_key, writer_key, at);
    pb_compare_types(c, reader_value, writer_value, at);
    enum pb_family family = pb_family_of(reader_value);
    bool is_number = !reads_map && family != PB_TEXT && family != PB_NESTED && family == pb_family_of(writer_value);
    if (is_number && reader->label && writer->label && reader->label != writer->label) {
        work_report(c->work, "FIELD_NUMERIC_LABEL_CHANGED", at, "field %d is %s in the %s schema and %s in the %s schema",
                    (int)reader->number, pb_label_names[reader->label], c->sides.reader, pb_label_names[writer->label], c->sides.writer);
    }
}

/* The first field with that number, or NULL. */
static const struct pb_node *pb_field_numbered(struct work *work, const struct pb_node *message, int64_t number)
{
    uint32_t low = 0, high = message->fields.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        work_spend(work, 1);
        if (((const struct pb_node *)message->fields.at[middle])->number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const struct pb_node *field = low < message->fields.count ? message->fields.at[low] : NULL;
    return field && field->number == number ? field : NULL;
}

/* A reader's oneof keeps one of its fields. So the writer must not be able to set two of them. */
static void pb_check_gathered(struct pb_comparison *c, const struct pb_node *oneof, const struct pb_node *writer, const struct place *at)
{
    const struct pb_node *first = NULL, *apart = NULL;
    unsigned were_alone = 0;
    ITEMS_FOR_EACH (c->work, oneof->children, const struct pb_node, field) {
        const struct pb_node *written = pb_field_numbered(c->work, writer, field->number);
        if (!written || pb_field_numbered(c->work, oneof->parent, field->number) != field) continue;
        were_alone += written->parent == writer;
        if (first && (written->parent == writer || written->parent != first->parent)) apart = written;
        if (!first) first = written;
    }
    if (!first || !apart) return;
    work_report(c->work, were_alone > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF", at,
                "the %s schema can set both %.*s and %.*s, but the %s schema has them in one oneof", c->sides.writer, BRIEF(first->name),
                BRIEF(apart->name), c->sides.reader);
}

/* A writer's oneof may be gone as a whole, but not in part. */
static void pb_check_thinned(struct pb_comparison *c, const struct pb_node *reader, const struct pb_node *oneof, const struct place *at)
{
    bool remains = items_find(c->work, reader->oneofs, oneof->name) != NULL;
    ITEMS_FOR_EACH (c->work, oneof->children, const struct pb_node, field)
        remains |= pb_field_numbered(c->work, reader, field->number) != NULL;
    ITEMS_FOR_EACH (c->work, oneof->children, const struct pb_node, field) {
        if (!remains || pb_field_numbered(c->work, reader, field->number)) continue;
        work_report(c->work, "ONEOF_FIELD_REMOVED", &(struct place){at, field->name}, "the %s schema lacks field %d of this oneof",
                    c->sides.reader, (int)field->number);
    }
}

static void pb_compare_scopes(struct pb_comparison *c, const struct pb_node *reader, const struct pb_node *writer, const struct place *at)
{
    ITEMS_FOR_EACH (c->work, writer->messages, const struct pb_node, written) {
        const struct pb_node *read = items_find(c->work, reader->messages, written->name);
        struct place place = {at, written->name};
        if (read) pb_compare_messages(c, read, items_find(c->work, writer->messages, written->name), &place);
        if (!read && !written->key && !written->group)
            work_report(c->work, "MESSAGE_REMOVED", &place, "the %s schema lacks this message", c->sides.reader);
    }
}

static void pb_compare_messages(struct pb_comparison *c, const struct pb_node *reader, const struct pb_node *writer, const struct place *at)
{
    struct work *work = c->work;
    int *seen = work_pair_state(work, c->pairs, reader, writer);
    if (*seen || !work_descend(work)) return;
    *seen = 1;
    ITEMS_FOR_EACH (work, reader->fields, const struct pb_node, field) {
        const struct pb_node *written = pb_field_numbered(work, writer, field->number);
        struct place place = {at, field->name};
        if (written) pb_compare_fields(c, pb_field_numbered(work, reader, field->number), written, &place);
        if (!written && field->label == PB_REQUIRED) {
            work_report(work, "REQUIRED_FIELD_ADDED", &place, "only the %s schema has the required field %d", c->sides.reader,
                        (int)field->number);
        }
    }
    ITEMS_FOR_EACH (work, writer->fields, const struct pb_node, field) {
        if (pb_field_numbered(work, reader, field->number) || field->label != PB_REQUIRED) continue;
        work_report(work, "REQUIRED_FIELD_REMOVED", &(struct place){at, field->name}, "only the %s schema has the required field %d",
                    c->sides.writer, (int)field->number);
    }
    ITEMS_FOR_EACH (work, reader->oneofs, const struct pb_node, oneof)
        pb_check_gathered(c, oneof, writer, &(struct place){at, oneof->name});
    ITEMS_FOR_EACH (work, writer->oneofs, const struct pb_node, oneof) pb_check_thinned(c, reader, oneof, &(struct place){at, oneof->name});
    pb_compare_scopes(c, reader, writer, at);
    work_ascend(work);
}

void protobuf_compare(struct work *work, const void *reader, const void *writer, struct sides sides)
{
    struct pb_comparison c = {work, sides, reader, writer, work_map(work)};
    if (!work_same(work, c.reader_file->name, c.writer_file->name)) {
        work_report(work, "PACKAGE_CHANGED", NULL, "the package is \"%.*s\" in the %s schema and \"%.*s\" in the %s schema",
                    BRIEF(c.reader_file->name), sides.reader, BRIEF(c.writer_file->name), sides.writer);
    }
    pb_compare_scopes(&c, reader, writer, NULL);
}
