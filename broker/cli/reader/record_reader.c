#include "broker/cli/reader/record_reader.h"

#include "common/array.h"
#include "common/limits.h"
#include "common/map.h"

#include <stdio.h>

#define TOPIC_SUBJECT_SIZE (TOPIC_NAME_MAX + sizeof "-value")
#define LONG_SIZE          8u
#define MISSED_IDS_MAX     32 /* of one subject; see is_id_worth_asking() */
#define SKIPS_PER_LOOKUP   4096
#define NO_ID              "it has no schema id"
#define ASK_FOR_IT         "the decoder 'registry' reads it by that schema"

/* The headers in which Kafka's share groups, Connect, Streams and Spring name the topic that a dead letter comes from. */
static const char *const ORIGIN_HEADERS[] = {"__dlq.errors.topic", "__connect.errors.topic", "__streams.errors.topic",
                                             "kafka_dlt-original-topic"};

struct record_reader {
    struct schema_supplier supplier;
    struct decoder decoders[PART_SIDES];
    char topic[TOPIC_NAME_MAX + 1], subjects[PART_SIDES][TOPIC_SUBJECT_SIZE];
    bool is_internal_topic, insists_on_formats;
    struct plain_record record;
    struct record_part parts[PART_SIDES][2]; /* by `with_defaults` */
    bool is_ready[PART_SIDES][2];
    bool has_failed_lookup;
    struct arena arena; /* from `start` on, that of the current record */
    struct arena_mark start;
    struct writer scratch;
    struct map proven_ids; /* a subject and an id, of each foreign schema that has fitted bytes that were no long */
    struct map asked_ids;  /* a subject and an id, of each that was looked up */
    struct map id_misses;  /* by subject */
    struct arena lasting;
};

struct id_misses {
    int64_t missed, skipped;
};

/* One key or value, while it is decoded. */
struct part_job {
    struct record_reader *reader;
    enum part_side side;
    bool with_defaults, is_typed;
    struct record_part *part;
    const char *subject;
    struct slice id_header;
    bool has_frame;
    struct value_frame frame;
    struct value_error error;
};

static const char *keep_for_record(struct record_reader *reader, const char *text)
{
    return text ? arena_text(&reader->arena, slice_str(text)) : NULL;
}

static struct writer *empty_reader_scratch(struct record_reader *reader)
{
    if (reader->scratch.buf) reader->scratch.buf->size = 0;
    return &reader->scratch;
}

static void mark_part(struct part_job *job, enum part_mark mark, const char *reason)
{
    job->part->mark = mark;
    job->part->reason = keep_for_record(job->reader, reason);
}

static struct slice last_record_header(const struct plain_record *record, const char *name)
{
    struct slice wanted = slice_str(name);
    for (size_t i = record->header_count; i-- > 0;)
        if (slice_equal(record->headers[i].key, wanted)) return record->headers[i].value;
    return SLICE_NULL;
}

struct slice plain_record_id_header(const struct plain_record *record, enum part_side side)
{
    return last_record_header(record, side == PART_KEY ? VALUE_KEY_HEADER : VALUE_VALUE_HEADER);
}

/* ---- by a schema ---- */

static void describe_part_schema(struct part_job *job, const struct record_schema *schema)
{
    struct record_part *part = job->part;
    part->schema_type = schema_type_name(schema->type);
    part->subject = keep_for_record(job->reader, schema->subject);
    part->version = schema->version;
}

/* The supplier may drop the schema before the next record. */
static struct value_notes copy_value_notes(struct arena *arena, struct value_notes notes)
{
    if (notes.count == 0) return (struct value_notes){0};
    notes.at = memcpy(arena_calloc(arena, notes.count, sizeof *notes.at), notes.at, notes.count * sizeof *notes.at);
    for (size_t i = 0; i < notes.count; i++)
        if (notes.at[i].kind == VALUE_FIELD_NAME) notes.at[i].name = arena_copy(arena, notes.at[i].name);
    return notes;
}

static bool read_typed_part(struct part_job *job, const struct record_schema *schema, const struct value_frame *frame)
{
    struct typed_value typed;
    job->part->version = schema->version;
    if (!value_read_typed(schema->values, frame, &job->reader->arena, &typed, &job->error)) return false;
    job->part->typed = typed;
    return true;
}

/* If the bytes do not fit, job->error says why. */
static bool decode_part_by(struct part_job *job, const struct record_schema *schema, const struct value_frame *frame)
{
    struct record_part *part = job->part;
    struct arena *arena = &job->reader->arena;
    if (job->is_typed) return read_typed_part(job, schema, frame);
    struct slice json = (job->with_defaults ? value_decode_with_defaults : value_decode)(schema->values, frame, &job->error);
    describe_part_schema(job, schema);
    if (slice_is_null(json)) return false;
    part->text = part->data = arena_copy(arena, json);
    part->decoder = DECODER_REGISTRY;
    part->is_json = true;
    part->frame = *frame;
    part->omission = keep_for_record(job->reader, value_omission(schema->values));
    part->notes = copy_value_notes(arena, value_notes(schema->values));
    uint64_t steps = UINT64_MAX;
    if (schema->type == SCHEMA_PROTOBUF) part->message = arena_text(arena, value_type_name(schema->values, frame, &steps, &job->error));
    return true;
}

/* JSON that breaks its schema keeps its fields, so that it can be found and corrected. */
static void mark_misfit(struct part_job *job, const char *reason)
{
    struct record_part *part = job->part;
    struct writer *out = empty_reader_scratch(job->reader);
    mark_part(job, MARK_BAD, reason);
    if (!job->has_frame || part->schema_type != schema_type_name(SCHEMA_JSON)) return;
    if (!decode_without_schema(DECODER_JSON, job->frame.data, out, &job->error)) return;
    part->text = part->data = arena_copy(&job->reader->arena, writer_slice(out));
    part->frame = job->frame;
    part->decoder = DECODER_REGISTRY;
    part->is_json = true;
}

/* ---- by the schema that the record names ---- */

static bool is_of_subject(struct schema_match match) { return match.relation == RELATION_OWN || match.relation == RELATION_SHARED; }

static struct schema_match find_part_schema(const struct part_job *job, const char *subject)
{
    return job->reader->supplier.find(job->reader->supplier.user, subject, &job->frame);
}

static struct schema_match find_part_format(const struct part_job *job, bool is_needed)
{
    return job->reader->supplier.latest(job->reader->supplier.user, job->subject, is_needed);
}

/* If the bytes do not fit this schema either, the part and the error stay those of the first. */
static bool decode_by_rival(struct part_job *job, const char *context)
{
    struct record_part part = *job->part;
    struct value_error error = job->error;
    struct schema_match rival = find_part_schema(job, keep_for_record(job->reader, context));
    if (rival.schema && decode_part_by(job, rival.schema, &job->frame)) return true;
    *job->part = part;
    job->error = error;
    return false;
}

/* `doubt` is NULL if the schema is surely the record's. The match is no longer valid afterwards. */
static bool try_framed_part(struct part_job *job, struct schema_match match, const char *doubt)
{
    if (doubt) mark_part(job, MARK_UNSURE, doubt);
    return decode_part_by(job, match.schema, &job->frame) || (match.rival && decode_by_rival(job, match.rival));
}

static void decode_framed_part(struct part_job *job, struct schema_match match, const char *doubt)
{
    if (!try_framed_part(job, match, doubt)) mark_misfit(job, job->error.message);
}

/* A dead letter has the schema of the topic that it comes from. */
static struct schema_match find_schema_of_origin(const struct part_job *job)
{
    struct schema_match match = find_part_schema(job, job->subject);
    struct slice origin = SLICE_NULL;
    for (size_t i = 0; !is_of_subject(match) && !origin.p && i < ARRAY_COUNT(ORIGIN_HEADERS); i++)
        origin = last_record_header(&job->reader->record, ORIGIN_HEADERS[i]);
    if (origin.n == 0 || origin.n > TOPIC_NAME_MAX) return match;
    match = find_part_schema(job, ARENA_TEXT(&job->reader->arena, "%.*s-%s", SLICE_ARG(origin), part_side_name(job->side)));
    return is_of_subject(match) ? match : find_part_schema(job, job->subject);
}

static void judge_frameless_part(struct part_job *job)
{
    struct arena *arena = &job->reader->arena;
    struct schema_match format = find_part_format(job, job->reader->insists_on_formats);
    job->reader->has_failed_lookup |= format.relation == RELATION_UNKNOWN && job->reader->insists_on_formats;
    if (format.relation == RELATION_UNKNOWN)
        mark_part(job, MARK_UNSURE, ARENA_TEXT(arena, "the topic's format is not known: %s", format.reason));
    if (format.relation != RELATION_OWN) return;
    if (job->is_typed && format.schema->type == SCHEMA_JSON) {
        struct value_frame bare = {.id = -1, .data = job->part->bytes};
        if (!read_typed_part(job, format.schema, &bare)) mark_part(job, MARK_BAD, job->error.message);
        return;
    }
    mark_part(job, MARK_BAD,
              ARENA_TEXT(arena, NO_ID ", but %s has a schema (%s)", format.schema->subject, schema_type_name(format.schema->type)));
}

/* A long from 16,777,216 on begins like an id. */
static bool may_be_long(const struct part_job *job) { return !job->id_header.p && job->part->bytes.n == LONG_SIZE; }

/* For the reader's maps. Valid until its scratch is used again. */
static struct slice subject_and_id(const struct part_job *job)
{
    struct writer *key = empty_reader_scratch(job->reader);
    writer_bytes(key, slice_str(job->subject));
    writer_i32(key, job->frame.id);
    return writer_slice(key);
}

/* Called for bytes that fit another topic's schema. Eight bytes are trusted once others have had the same id in this topic. */
static bool prove_part_id(struct part_job *job)
{
    struct record_reader *reader = job->reader;
    struct slice key = subject_and_id(job);
    if (map_get(&reader->proven_ids, key)) return true;
    if (!may_be_long(job)) map_put(&reader->proven_ids, arena_copy(&reader->lasting, key), reader);
    return !may_be_long(job);
}

static void judge_missing_schema(struct part_job *job, const char *reason, enum schema_relation format)
{
    if (format == RELATION_MISSING && may_be_long(job)) return;
    mark_part(job, format == RELATION_OWN ? MARK_BAD : MARK_UNDECODED, reason);
    job->part->may_be_plain = format == RELATION_MISSING && !job->id_header.p;
}

/* The topic has no subject, or the schema belongs to no topic. An id in a header, or a GUID that exists, is no accident. */
static void decode_by_other_schema(struct part_job *job, struct schema_match match, enum schema_relation format)
{
    struct record_part raw = *job->part;
    bool has_guid = job->frame.guid.p != NULL;
    bool may_be_accident =
        format != RELATION_OWN && !has_guid && !job->id_header.p && (may_be_long(job) || match.relation == RELATION_FOREIGN);
    bool fits = try_framed_part(job, match, has_guid && format == RELATION_MISSING ? NULL : match.reason);
    if (fits && (match.relation == RELATION_LIKELY || prove_part_id(job))) return;
    if (!fits && !may_be_accident) {
        mark_misfit(job, job->error.message);
        return;
    }
    raw.mark = MARK_UNDECODED;
    raw.reason = ARENA_TEXT(&job->reader->arena, "%s, and %s", job->part->reason,
                            fits ? "its eight bytes may be a number; " ASK_FOR_IT : "the bytes do not fit it");
    raw.may_be_plain = !fits && format == RELATION_MISSING;
    *job->part = raw;
}

static void judge_other_schema(struct part_job *job, struct schema_match match)
{
    enum schema_relation format = find_part_format(job, true).relation;
    if (!match.schema)
        judge_missing_schema(job, match.reason, format);
    else if (format != RELATION_OWN || match.relation == RELATION_LIKELY)
        decode_by_other_schema(job, match, format);
    else
        mark_part(job, MARK_BAD, match.rival ? match.reason : ARENA_TEXT(&job->reader->arena, "%s; " ASK_FOR_IT, match.reason));
}

/* The user has said that the bytes name their schema. */
static void trust_other_schema(struct part_job *job, struct schema_match match)
{
    if (match.schema)
        decode_framed_part(job, match, match.rival || find_part_format(job, true).relation == RELATION_OWN ? match.reason : NULL);
    else
        mark_part(job, MARK_BAD, match.reason);
}

/* Numbers and other binary data begin like ever new ids, and each would cost a request. So after many that were missing in a topic without
 * a subject, new ids are looked up only now and then. */
static bool is_id_worth_asking(struct part_job *job)
{
    struct id_misses *misses = map_get(&job->reader->id_misses, slice_str(job->subject));
    if (!misses || misses->missed < MISSED_IDS_MAX + (misses->skipped / SKIPS_PER_LOOKUP)) return true;
    if (map_get(&job->reader->asked_ids, subject_and_id(job)) || find_part_format(job, true).relation != RELATION_MISSING) return true;
    misses->skipped++;
    return false;
}

static void note_asked_id(struct part_job *job, enum schema_relation relation)
{
    struct record_reader *reader = job->reader;
    struct slice key = subject_and_id(job);
    struct slice subject = slice_str(job->subject);
    if (relation == RELATION_UNKNOWN || map_get(&reader->asked_ids, key)) return;
    bool is_missing = relation == RELATION_MISSING;
    if (is_missing && find_part_format(job, true).relation != RELATION_MISSING) return;
    map_put(&reader->asked_ids, arena_copy(&reader->lasting, key), reader);
    if (!is_missing) return;
    if (!map_get(&reader->id_misses, subject))
        map_put(&reader->id_misses, arena_copy(&reader->lasting, subject), arena_alloc(&reader->lasting, sizeof(struct id_misses)));
    ((struct id_misses *)map_get(&reader->id_misses, subject))->missed++;
}

static void decode_named_schema(struct part_job *job, bool trusts)
{
    if (!job->has_frame) {
        if (trusts) mark_part(job, MARK_BAD, NO_ID);
        if (!trusts) judge_frameless_part(job);
        return;
    }
    bool may_be_accident = !trusts && !job->id_header.p && !job->frame.guid.p;
    job->part->schema_id = job->frame.id;
    if (may_be_accident && !is_id_worth_asking(job)) {
        judge_missing_schema(job, "its schema id was not looked up, since many others were missing; " ASK_FOR_IT, RELATION_MISSING);
        return;
    }
    struct schema_match match = find_schema_of_origin(job);
    job->reader->has_failed_lookup |= match.relation == RELATION_UNKNOWN;
    if (may_be_accident) note_asked_id(job, match.relation);
    if (is_of_subject(match))
        decode_framed_part(job, match, match.reason);
    else if (match.relation == RELATION_UNKNOWN)
        mark_part(job, MARK_UNDECODED, match.reason);
    else
        (trusts ? trust_other_schema : judge_other_schema)(job, match);
}

/* ---- by a given schema ---- */

/* Avro without a prefix may begin like one, so both readings are tried. */
static void decode_with_or_without_id(struct part_job *job, const struct record_schema *schema, const char *doubt)
{
    struct value_error bare_error;
    if (job->has_frame && decode_part_by(job, schema, &job->frame)) {
        struct value_frame bare = {.id = -1, .data = job->part->bytes};
        job->part->schema_id = job->frame.id;
        if (schema->type == SCHEMA_AVRO && !job->id_header.p && value_check(schema->values, &bare, &bare_error))
            doubt = "it fits the schema both with and without a schema id at its start, and is shown as if it had one";
        if (doubt) mark_part(job, MARK_UNSURE, doubt);
        return;
    }
    const char *framed_reason = job->has_frame ? keep_for_record(job->reader, job->error.message) : NULL;
    struct slice indexes = value_message_indexes(schema->values, slice_str(job->reader->decoders[job->side].message), &job->error);
    struct value_frame bare = {
        .id = -1, .indexes = indexes.n ? arena_copy(&job->reader->arena, indexes) : indexes, .data = job->part->bytes};
    if (!indexes.p || !decode_part_by(job, schema, &bare)) mark_misfit(job, framed_reason ? framed_reason : job->error.message);
}

static void decode_by_subject(struct part_job *job)
{
    struct schema_match match = job->has_frame ? find_part_schema(job, job->subject) : (struct schema_match){.relation = RELATION_MISSING};
    if (is_of_subject(match)) {
        job->part->schema_id = job->frame.id;
        decode_framed_part(job, match, match.reason);
        return;
    }
    struct schema_match latest = match.relation == RELATION_UNKNOWN ? match : find_part_format(job, true);
    job->reader->has_failed_lookup |= latest.relation == RELATION_UNKNOWN;
    if (latest.relation == RELATION_OWN)
        decode_with_or_without_id(job, latest.schema, "its schema id is none of that subject, so the latest version is used");
    else
        mark_part(job, MARK_UNDECODED, latest.reason);
}

/* ---- choosing ---- */

static void decode_schema_part(struct part_job *job, const struct decoder *decoder)
{
    job->subject = decoder->kind == DECODER_SCHEMA ? decoder->subject : job->reader->subjects[job->side];
    job->id_header = plain_record_id_header(&job->reader->record, job->side);
    /* Most plain text ends here, without the cost of an error message. No schema has the id 0, which is how small numbers begin. */
    bool may_have_frame = job->id_header.p || (job->part->bytes.n > 0 && job->part->bytes.p[0] <= 1);
    job->has_frame = may_have_frame && value_read_frame(job->part->bytes, job->id_header, &job->frame, &job->error) && job->frame.id != 0;
    if (job->has_frame) job->part->data = job->frame.data;
    if (decoder->kind != DECODER_SCHEMA)
        decode_named_schema(job, decoder->kind == DECODER_REGISTRY);
    else if (decoder->schema)
        decode_with_or_without_id(job, decoder->schema, NULL);
    else
        decode_by_subject(job);
    if (job->part->is_json && decoder->kind == DECODER_SCHEMA) job->part->decoder = DECODER_SCHEMA;
}

static void decode_schemaless_part(struct part_job *job, enum decoder_kind kind)
{
    const struct plain_record *record = &job->reader->record;
    struct record_part *part = job->part;
    struct writer *out = empty_reader_scratch(job->reader);
    if (kind == DECODER_INTERNAL
            ? !decode_internal_record(record->topic, record->key, job->side == PART_KEY ? SLICE_NULL : record->value, out, &job->error)
            : !decode_without_schema(kind, part->bytes, out, &job->error)) {
        mark_part(job, MARK_BAD, job->error.message);
    } else if (kind != DECODER_TEXT) {
        part->text = part->data = arena_copy(&job->reader->arena, writer_slice(out));
        part->decoder = kind;
        part->is_json = kind != DECODER_HEX;
    }
}

static NOINLINE void decode_record_part(struct record_reader *reader, enum part_side side, bool with_defaults, struct record_part *part)
{
    const struct decoder *decoder = &reader->decoders[side];
    struct part_job job = {.reader = reader, .side = side, .with_defaults = with_defaults, .part = part};
    if (decoder->kind >= DECODER_TEXT && decoder->kind <= DECODER_INTERNAL)
        decode_schemaless_part(&job, decoder->kind);
    else if (decoder->kind != DECODER_AUTO || !reader->is_internal_topic)
        decode_schema_part(&job, decoder);
}

const struct record_part *record_reader_part(struct record_reader *reader, enum part_side side, bool with_defaults)
{
    struct record_part *part = &reader->parts[side][with_defaults];
    const struct record_part *other = &reader->parts[side][!with_defaults];
    if (reader->is_ready[side][with_defaults]) return part;
    if (reader->is_ready[side][!with_defaults] && !other->message) return other;
    struct slice bytes = side == PART_KEY ? reader->record.key : reader->record.value;
    *part = (struct record_part){.bytes = bytes, .text = bytes, .data = bytes, .decoder = DECODER_RAW, .schema_id = -1, .version = -1};
    if (!slice_is_null(bytes) && reader->decoders[side].kind != DECODER_RAW) decode_record_part(reader, side, with_defaults, part);
    reader->is_ready[side][with_defaults] = true;
    return part;
}

const struct record_part *record_reader_typed_value(struct record_reader *reader, size_t *memory)
{
    struct slice bytes = reader->record.value;
    struct record_part *part = &reader->parts[PART_VALUE][false];
    struct part_job job = {.reader = reader, .side = PART_VALUE, .is_typed = true, .part = part};
    *part = (struct record_part){.bytes = bytes, .text = bytes, .data = bytes, .decoder = DECODER_RAW, .schema_id = -1, .version = -1};
    reader->is_ready[PART_VALUE][false] = false;
    if (!slice_is_null(bytes)) decode_schema_part(&job, &reader->decoders[PART_VALUE]);
    *memory = reader->arena.used;
    return part;
}

/* ---- the reader ---- */

static void write_topic_subject(const char *topic, enum part_side side, char subject[static TOPIC_SUBJECT_SIZE])
{
    (void)snprintf(subject, TOPIC_SUBJECT_SIZE, "%.*s-%s", TOPIC_NAME_MAX, topic, part_side_name(side));
}

bool record_reader_has_failed_lookup(const struct record_reader *reader) { return reader->has_failed_lookup; }

void record_reader_take(struct record_reader *reader, const struct plain_record *record)
{
    arena_rewind(&reader->arena, reader->start);
    reader->record = *record;
    reader->has_failed_lookup = false;
    memset(reader->is_ready, 0, sizeof reader->is_ready);
    if (strcmp(reader->topic, record->topic) == 0) return;
    (void)snprintf(reader->topic, sizeof reader->topic, "%s", record->topic);
    reader->is_internal_topic = decoder_is_internal_topic(record->topic);
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) write_topic_subject(record->topic, side, reader->subjects[side]);
}

void record_reader_take_stored(struct record_reader *reader, const char *topic, int32_t partition, const char *timestamp_type,
                               struct record record)
{
    record_reader_take(reader, &(struct plain_record){topic, partition, record.offset, record.timestamp, timestamp_type, record.key,
                                                      record.value, NULL, 0});
    size_t count = record.header_count > 0 ? (size_t)record.header_count : 0;
    struct record_header *headers = arena_calloc(&reader->arena, count, sizeof *headers);
    reader->record.headers = headers;
    while (reader->record.header_count < count && record_next_header(&record, headers++)) reader->record.header_count++;
}

const struct plain_record *record_reader_record(const struct record_reader *reader) { return &reader->record; }
enum decoder_kind record_reader_decoder(const struct record_reader *reader, enum part_side side) { return reader->decoders[side].kind; }
void record_reader_insist_on_formats(struct record_reader *reader) { reader->insists_on_formats = true; }

struct schema_match record_reader_format(struct record_reader *reader, const char *topic, enum part_side side)
{
    char subject[TOPIC_SUBJECT_SIZE];
    write_topic_subject(topic, side, subject);
    return reader->supplier.latest(reader->supplier.user, subject, true);
}

struct record_reader *record_reader_create(struct schema_supplier supplier, const struct decoder *decoders)
{
    struct record_reader *reader = mem_alloc(sizeof *reader);
    reader->supplier = supplier;
    if (decoders) memcpy(reader->decoders, decoders, sizeof reader->decoders);
    map_init(&reader->proven_ids, 0);
    map_init(&reader->asked_ids, 0);
    map_init(&reader->id_misses, 0);
    arena_init(&reader->lasting, SIZE_MAX);
    arena_init(&reader->arena, SIZE_MAX);
    (void)arena_alloc(&reader->arena, 1); /* so that the first chunk stays, and most records allocate nothing */
    reader->start = arena_mark(&reader->arena);
    return reader;
}

void record_reader_destroy(struct record_reader *reader)
{
    if (!reader) return;
    writer_deinit(&reader->scratch);
    map_deinit(&reader->proven_ids);
    map_deinit(&reader->asked_ids);
    map_deinit(&reader->id_misses);
    arena_deinit(&reader->lasting);
    arena_deinit(&reader->arena);
    mem_free(reader);
}
