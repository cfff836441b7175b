/* Prints C code that decodes and encodes the messages in HOT without the interpreter (codec_hot.h). It runs when the project is built, and
 * is linked with the tables that kmsgc has made.
 *
 * One function serves all versions of a message. In it, `v` has the bit of the version, and `m0`, `m1`, ... point to the nested structs. */
#include "proto/codec_fields.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static const struct hot_message {
    enum kmsg kmsg;
    const char *name; /* of its struct */
} HOT[] = {
    {KMSG_REQUEST_HEADER, "request_header"},
    {KMSG_PRODUCE_REQUEST, "produce_request"},
    {KMSG_PRODUCE_RESPONSE, "produce_response"},
    {KMSG_FETCH_REQUEST, "fetch_request"},
    {KMSG_FETCH_RESPONSE, "fetch_response"},
    {KMSG_OFFSET_COMMIT_REQUEST, "offset_commit_request"},
    {KMSG_OFFSET_COMMIT_RESPONSE, "offset_commit_response"},
    {KMSG_OFFSET_COMMIT_KEY, "offset_commit_key"},
    {KMSG_OFFSET_COMMIT_VALUE, "offset_commit_value"},
};

enum { VERSIONS = 32, TEXT_MAX = 256, NO_TAG = -1 };

/* A struct at all versions. Sets of versions have a bit for each. */
struct hot_struct {
    const struct schema_layout *layouts[VERSIONS];
    const struct schema_struct *of;
    uint32_t present, flexible;
    int depth, size_min;
    bool is_under_tag;
};

/* A field at all versions. */
struct hot_field {
    const struct schema_field *of;
    uint32_t present, forbidden;
    int tag;
    char name[TEXT_MAX], flags[TEXT_MAX], is_present[TEXT_MAX]; /* expressions */
    struct hot_struct inner;
};

static NORETURN void refuse_schema(const char *name, const char *reason)
{
    (void)fprintf(stderr, "kmsgc_hot: %s %s: extend proto/kmsgc_hot.c, or take the message out of its list\n", name, reason);
    exit(1);
}

static PRINTF_LIKE(2, 3) const char *format_code(char text[static TEXT_MAX], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(text, TEXT_MAX, format, arguments);
    va_end(arguments);
    if (size >= TEXT_MAX) refuse_schema(text, "is too long");
    return text;
}
#define CODE(...) format_code((char[TEXT_MAX]){0}, __VA_ARGS__)

/* The condition that the version is among `some`, given that it is among `all`. */
#define IS_AMONG(some, all) ((some) == (all) ? "1" : CODE("(v & 0x%x)", some))

/* ---- from layouts to sets of versions ---- */

static void add_layout(struct hot_struct *s, int version, uint16_t index)
{
    const struct schema_layout *layout = s->layouts[version] = &schema_layouts[index];
    if (!s->present || layout->size_min < s->size_min) s->size_min = layout->size_min;
    s->of = &schema_structs[layout->of];
    s->present |= 1U << version;
    s->flexible |= (uint32_t)layout->is_flexible << version;
}

static struct hot_field hot_field_at(const struct hot_struct *s, int index)
{
    struct hot_field f = {.of = &schema_fields[s->of->field_first + index], .tag = NO_TAG, .inner.depth = s->depth + 1};
    uint32_t nullable = 0, compact = 0;
    for (int version = 0; version < VERSIONS; version++) {
        const struct schema_layout *layout = s->layouts[version];
        if (!layout) continue;
        const struct schema_op *first = &schema_ops[layout->op_first], *op = first;
        while (&schema_fields[op->field] != f.of) op++;
        if (op->flags & SCHEMA_FORBIDDEN) f.forbidden |= 1U << version;
        if (op >= first + layout->present + layout->tagged) continue;
        f.present |= 1U << version;
        if (op >= first + layout->present) f.tag = op->tag;
        if (op->flags & SCHEMA_NULLABLE) nullable |= 1U << version;
        if (op->flags & SCHEMA_COMPACT) compact |= 1U << version;
        if (op->type == SCHEMA_STRUCT) add_layout(&f.inner, version, op->layout);
    }
    f.inner.is_under_tag = s->is_under_tag || f.tag != NO_TAG;
    format_code(f.name, "m%d->%s", s->depth, schema_names + f.of->name);
    format_code(f.is_present, "%s", IS_AMONG(f.present, s->present));
    format_code(f.flags, "(%s ? SCHEMA_NULLABLE : 0) | (%s ? SCHEMA_COMPACT : 0)", IS_AMONG(nullable, f.present),
                IS_AMONG(compact, f.present));
    if ((f.of->flags & SCHEMA_POINTER) || f.of->type == SCHEMA_FLOAT64) refuse_schema(f.name, "is a nullable struct or a float");
    if (f.of->type == SCHEMA_RECORDS && f.inner.is_under_tag) refuse_schema(f.name, "has records under a tag");
    return f;
}

/* Moves `f` to the field with the next higher tag. */
static bool next_tagged_field(const struct hot_struct *s, struct hot_field *f)
{
    const int last = f->tag;
    for (int i = 0; i < s->of->field_count; i++) {
        struct hot_field other = hot_field_at(s, i);
        if (other.tag > last && (f->tag == last || other.tag < f->tag)) *f = other;
    }
    return f->tag != last;
}

/* ---- defaults ---- */

/* Prints statements that give zeroed memory the default, or with `is_test` terms of the condition that it has the default. */
static void print_field_default(const struct schema_field *field, const char *name, bool is_test)
{
    const bool is_null = field->flags & SCHEMA_NULL_DEFAULT;
    if (field->flags & SCHEMA_ARRAY) {
        printf(is_test ? " && %s_count == %d" : "%s_count = %d;\n", name, is_null ? -1 : 0);
    } else if (field->type == SCHEMA_STRUCT) {
        const struct schema_field *first = &schema_fields[schema_structs[field->of].field_first];
        for (const struct schema_field *inner = first; inner < first + schema_structs[field->of].field_count; inner++)
            print_field_default(inner, CODE("%s.%s", name, schema_names + inner->name), is_test);
    } else if (field->type == SCHEMA_UUID) {
        if (is_test) printf(" && uuid_is_zero(%s)", name);
    } else if (wire_sizes[field->type]) {
        printf(is_test ? " && %s == %lldLL" : "%s = %lldLL;\n", name, (long long)field->value);
    } else {
        printf(is_test ? " && slice_equal(%s, %s)" : "%s = %s;\n", name, is_null ? "SLICE_NULL" : "SLICE_LITERAL(\"\")");
    }
}

static void print_if_set(const struct hot_field *f, const char *condition)
{
    printf("if (%s && !(1", condition);
    print_field_default(f->of, f->name, true);
    printf(")) ");
}

/* ---- values and arrays ---- */

/* What differs between decoding and encoding. */
struct direction {
    void (*print_struct)(const struct hot_struct *s);
    void (*print_scalar)(const struct schema_field *field, const char *name, const char *flags);
    void (*print_count)(const struct hot_field *f);
};

static void print_hot_value(const struct direction *direction, const struct hot_field *f, const char *name, const char *flags)
{
    printf("{\n");
    if (f->of->type == SCHEMA_STRUCT) {
        printf("__auto_type m%d = &%s;\n", f->inner.depth, name);
        direction->print_struct(&f->inner);
    } else {
        direction->print_scalar(f->of, name, flags);
    }
    printf("}\n");
}

static void print_hot_field(const struct direction *direction, const struct hot_field *f)
{
    const int depth = f->inner.depth;
    if (!(f->of->flags & SCHEMA_ARRAY)) {
        print_hot_value(direction, f, f->name, f->flags);
        return;
    }
    printf("{\n");
    direction->print_count(f);
    printf("for (int32_t i%d = 0; i%d < %s_count; i%d++) ", depth, depth, f->name, depth);
    print_hot_value(direction, f, CODE("%s[i%d]", f->name, depth), CODE("(%s) & SCHEMA_COMPACT", f->flags));
    printf("}\n");
}

/* ---- decoding ---- */

static void print_read_scalar(const struct schema_field *field, const char *name, const char *flags)
{
    const int size = wire_sizes[field->type];
    if (size == 0)
        printf("NEED(hot_read_slice(r, %d, %s, &%s));\n", field->type, flags, name);
    else if (field->type == SCHEMA_UUID)
        printf("NEED(hot_has(r, %d));\nmemcpy(&%s, hot_take(r, %d), %d);\n", size, name, size, size);
    else
        printf("NEED(hot_has(r, %d));\n%s = big_endian_load(hot_take(r, %d), %d);\n", size, name, size, size);
}

static void print_read_count(const struct hot_field *f)
{
    const int wire_min = f->of->type == SCHEMA_STRUCT ? f->inner.size_min : wire_sizes[f->of->type];
    printf("NEED(hot_read_array(r, %s, %d, sizeof *%s, &%s));\n", f->flags, wire_min > 0 ? wire_min : 1, f->name, f->name);
}

static void print_read_struct(const struct hot_struct *s)
{
    static const struct direction decoding = {print_read_struct, print_read_scalar, print_read_count};
    for (int i = 0; i < s->of->field_count; i++) {
        const struct hot_field f = hot_field_at(s, i);
        if (f.present && f.tag == NO_TAG) {
            printf("if (%s) ", f.is_present);
            print_hot_field(&decoding, &f);
            printf("else ");
        }
        printf("{\n");
        print_field_default(f.of, f.name, false);
        printf("}\n");
    }
    printf("if (%s) {\nNEED(hot_has(r, 1));\nint tags = *r->at++;\nconst uint8_t *end;\n", IS_AMONG(s->flexible, s->present));
    for (struct hot_field f = {.tag = NO_TAG}; next_tagged_field(s, &f);) {
        printf("if (tags > 0 && %s && (end = hot_read_tag(r, %d))) {\n", f.is_present, f.tag);
        print_hot_field(&decoding, &f);
        printf("NEED(r->at == end);\ntags--;\n}\n");
    }
    printf("NEED(tags == 0);\n}\n");
}

/* ---- encoding ---- */

static void print_put_scalar(const struct schema_field *field, const char *name, const char *flags)
{
    const int size = wire_sizes[field->type];
    if (size == 0)
        printf("NEED(hot_put_slice(w, %d, %s, %s));\n", field->type, flags, name);
    else if (field->type == SCHEMA_UUID)
        printf("hot_put_bytes(w, &%s, %d);\n", name, size);
    else if (field->flags & SCHEMA_ERROR)
        printf("hot_put_error(w, %s);\n", name);
    else
        printf("hot_put_number(w, %s, %d);\n", name, size);
}

static void print_put_count(const struct hot_field *f) { printf("NEED(hot_put_length(w, %s, 4, %s_count));\n", f->flags, f->name); }

static void print_put_struct(const struct hot_struct *s)
{
    static const struct direction encoding = {print_put_struct, print_put_scalar, print_put_count};
    for (int i = 0; i < s->of->field_count; i++) {
        const struct hot_field f = hot_field_at(s, i);
        if (f.forbidden) {
            print_if_set(&f, CODE("w->is_measuring && (v & 0x%x)", f.forbidden));
            printf("return false;\n");
        }
        if (!f.present || f.tag != NO_TAG) continue;
        printf("if (%s) ", f.is_present);
        print_hot_field(&encoding, &f);
    }
    printf("if (%s) {\nsize_t count_at = hot_put_zero(w);\n", IS_AMONG(s->flexible, s->present));
    for (struct hot_field f = {.tag = NO_TAG}; next_tagged_field(s, &f);) {
        print_if_set(&f, f.is_present);
        printf("{\nhot_put_uvarint(w, %d);\nsize_t size_at = hot_put_zero(w);\n", f.tag);
        print_hot_field(&encoding, &f);
        printf("NEED(hot_end_tag(w, count_at, size_at));\n}\n");
    }
    printf("}\n");
}

/* ---- messages ---- */

/* Each function works on a copy of its reader or writer, which the compiler keeps in registers. */
static void print_hot_message(const struct hot_message *hot)
{
    const struct schema_message *message = &schema_messages[hot->kmsg];
    struct hot_struct root = {.of = &schema_structs[message->root]};
    if (message->version_max >= VERSIONS) refuse_schema(hot->name, "has a version above 31");
    for (int version = message->version_min; version <= message->version_max; version++)
        add_layout(&root, version, schema_version_layouts[message->version_layouts + version - message->version_min]);

    printf("static bool hot_decode_%s(int16_t version, struct hot_reader *reader, void *message)\n{\n", hot->name);
    printf("const uint32_t v = 1U << version;\nstruct %s *m0 = message;\nstruct hot_reader copy = *reader, *r = &copy;\n", hot->name);
    print_read_struct(&root);
    printf("*reader = copy;\nreturn true;\n}\n\n");

    for (int is_measuring = 0; is_measuring < 2; is_measuring++) {
        printf("static bool hot_%s_%s(int16_t version, struct hot_writer *writer, const void *message)\n{\n",
               is_measuring ? "measure" : "encode", hot->name);
        printf("const uint32_t v = 1U << version;\nconst struct %s *m0 = message;\n", hot->name);
        printf("struct hot_writer copy = {writer->encoder, writer->start, %d}, *w = &copy;\n", is_measuring);
        print_put_struct(&root);
        printf("*writer = copy;\nreturn true;\n}\n\n");
    }
    printf("CODEC(%s)\n\n", hot->name);
}

int main(void)
{
    const size_t count = sizeof HOT / sizeof *HOT;
    printf("/* Made by kmsgc_hot: see proto/codec_hot.h. */\n#include \"proto/codec_hot.h\"\n\n"
           "#define NEED(condition) if (!(condition)) return false\n"
           "#define CODEC(name) static const struct hot_codec name = {hot_decode_##name, hot_measure_##name, hot_encode_##name};\n\n");
    for (size_t i = 0; i < count; i++) print_hot_message(&HOT[i]);
    printf("const struct hot_codec *hot_codec_of(enum kmsg kmsg)\n{\nswitch (kmsg) {\n");
    for (size_t i = 0; i < count; i++) printf("case %d: return &%s;\n", HOT[i].kmsg, HOT[i].name);
    printf("default: return NULL;\n}\n}\n");
    return fflush(stdout) != 0 || ferror(stdout);
}
