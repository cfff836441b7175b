/* Schema resolution as the Avro specification defines it, asked of all values at once.
 *
 * The branches of a reader's union are tried in turn. Such a probe has no place and reports nothing: only the failure of all is a finding.
 * Each pair of named types is judged once. A pair that is met again within itself counts as readable, which ends the recursion. */
#include "broker/registry/formats/avro_internal.h"

enum avro_verdict { AVRO_UNSEEN, AVRO_READABLE, AVRO_FAILED_IN_PROBE, AVRO_REPORTED };

struct avro_comparison {
    struct work *work;
    struct sides sides;
    struct map *pairs;
    bool probing;
};

#define AVRO_REFUSE(c, ...) ((c)->probing ? (void)0 : work_report((c)->work, __VA_ARGS__), false)

static bool avro_reads(struct avro_comparison *c, const struct avro_type *reader, const struct avro_type *writer, const struct place *at);

static bool avro_answers_to(struct work *work, const struct avro_type *reader, const struct avro_type *writer)
{
    if (work_same(work, reader->simple_name, writer->simple_name)) return true;
    ITEMS_FOR_EACH (work, reader->aliases, const struct slice, alias) {
        if (work_same(work, *alias, writer->name)) return true;
    }
    return false;
}

static bool avro_reads_field(struct avro_comparison *c, const struct avro_field *field, const struct avro_type *writer,
                             const struct place *at)
{
    const struct avro_field *source = items_find(c->work, writer->by_name, field->name);
    ITEMS_FOR_EACH (c->work, field->aliases, const struct slice, alias) {
        const struct avro_field *other = items_find(c->work, writer->by_name, *alias);
        if (other && source) {
            return AVRO_REFUSE(c, "AMBIGUOUS_ALIAS", at,
                               "the name and the aliases in the %s schema match both %.*s and %.*s in the %s schema", c->sides.reader,
                               BRIEF(source->name), BRIEF(other->name), c->sides.writer);
        }
        if (other) source = other;
    }
    if (source) return avro_reads(c, field->type, source->type, at);
    if (field->initial) return true;
    return AVRO_REFUSE(c, "READER_FIELD_MISSING_DEFAULT_VALUE", at,
                       "the field %.*s has no default in the %s schema, and the %s schema lacks it", BRIEF(field->name), c->sides.reader,
                       c->sides.writer);
}

static bool avro_reads_content(struct avro_comparison *c, const struct avro_type *reader, const struct avro_type *writer,
                               const struct place *at)
{
    bool ok = true;
    if (reader->kind == AVRO_RECORD) {
        ITEMS_FOR_EACH (c->work, reader->members, const struct avro_field, field)
            ok &= avro_reads_field(c, field, writer, &(struct place){at, field->name});
    } else if (reader->kind == AVRO_ENUM && !reader->default_symbol.p) {
        ITEMS_FOR_EACH (c->work, writer->members, const struct slice, symbol) {
            if (items_find(c->work, reader->by_name, *symbol)) continue;
            ok = AVRO_REFUSE(c, "MISSING_ENUM_SYMBOLS", at, "the enum %.*s of the %s schema has no default and lacks the symbol %.*s",
                             BRIEF(reader->name), c->sides.reader, BRIEF(*symbol));
        }
    } else if (reader->size != writer->size) {
        ok = AVRO_REFUSE(c, "FIXED_SIZE_MISMATCH", at, "the size is %d in the %s schema and %d in the %s schema", (int)reader->size,
                         c->sides.reader, (int)writer->size, c->sides.writer);
    }
    return ok;
}

static bool avro_reads_named(struct avro_comparison *c, const struct avro_type *reader, const struct avro_type *writer,
                             const struct place *at)
{
    bool ok = avro_answers_to(c->work, reader, writer);
    if (!ok && c->probing) return false;
    int *verdict = work_pair_state(c->work, c->pairs, reader, writer);
    if (*verdict == AVRO_READABLE) return true;
    if (*verdict == AVRO_REPORTED || (*verdict == AVRO_FAILED_IN_PROBE && c->probing)) return false;
    if (!ok) {
        work_report(c->work, "NAME_MISMATCH", at, "the type is named %.*s in the %s schema, which has no alias for %.*s of the %s schema",
                    BRIEF(reader->name), c->sides.reader, BRIEF(writer->name), c->sides.writer);
    }
    ok &= *verdict == AVRO_UNSEEN; /* a pair that failed in a probe is walked again only for its messages */
    *verdict = AVRO_READABLE;
    ok &= avro_reads_content(c, reader, writer, at);
    if (!ok) *verdict = c->probing ? AVRO_FAILED_IN_PROBE : AVRO_REPORTED;
    return ok;
}

static bool avro_union_reads(struct avro_comparison *c, const struct avro_type *reader, const struct avro_type *writer,
                             const struct place *at)
{
    bool was_probing = c->probing, ok = false;
    c->probing = true;
    for (uint32_t i = 0; !ok && i < reader->members.count; i++) ok = avro_reads(c, reader->members.at[i], writer, at);
    c->probing = was_probing;
    if (ok || c->probing) return ok;
    work_report(c->work, "MISSING_UNION_BRANCH", at, "no branch of the union in the %s schema reads the type %.*s of the %s schema",
                c->sides.reader, BRIEF(writer->name), c->sides.writer);
    /* If one branch was meant for this type, say what is wrong with it. */
    ITEMS_FOR_EACH (c->work, reader->members, const struct avro_type, branch) {
        if (branch->kind == writer->kind && avro_answers_to(c->work, branch, writer)) (void)avro_reads(c, branch, writer, at);
    }
    return false;
}

static bool avro_promotes(enum avro_kind reader, enum avro_kind writer)
{
    if (writer >= AVRO_INT && writer <= AVRO_DOUBLE) return reader >= writer && reader <= AVRO_DOUBLE;
    if (writer == AVRO_BYTES || writer == AVRO_STRING) return reader == AVRO_BYTES || reader == AVRO_STRING;
    return reader == writer;
}

static bool avro_reads(struct avro_comparison *c, const struct avro_type *reader, const struct avro_type *writer, const struct place *at)
{
    bool ok = true;
    if (!work_descend(c->work)) return false;
    if (writer->kind == AVRO_UNION) {
        ITEMS_FOR_EACH (c->work, writer->members, const struct avro_type, branch) ok &= avro_reads(c, reader, branch, at);
    } else if (reader->kind == AVRO_UNION) {
        ok = avro_union_reads(c, reader, writer, at);
    } else if (!avro_promotes(reader->kind, writer->kind)) {
        ok = AVRO_REFUSE(c, "TYPE_MISMATCH", at, "the type %.*s of the %s schema cannot read the type %.*s of the %s schema",
                         BRIEF(reader->name), c->sides.reader, BRIEF(writer->name), c->sides.writer);
    } else if (reader->element) {
        ok = avro_reads(c, reader->element, writer->element, &(struct place){at, slice_str(reader->kind == AVRO_MAP ? "values" : "items")});
    } else if (avro_is_named(reader)) {
        ok = avro_reads_named(c, reader, writer, at);
    }
    work_ascend(c->work);
    return ok;
}

void avro_compare(struct work *work, const void *reader, const void *writer, struct sides sides)
{
    const struct avro_schema *reading = reader, *writing = writer;
    struct avro_comparison c = {.work = work, .sides = sides, .pairs = work_map(work)};
    if (!avro_reads(&c, reading->root, writing->root, NULL) && work->findings.count == 0) {
        work_report(work, "TYPE_MISMATCH", NULL, "the %s schema cannot read the %s schema", sides.reader, sides.writer);
    }
}
