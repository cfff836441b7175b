#include "broker/registry/check/record_check.h"

#include "broker/registry/check/check_internal.h"
#include "broker/registry/core/subject_name.h"
#include "common/array.h"
#include "common/charset.h"
#include "common/checked.h"

#include <stdarg.h>
#include <stdio.h>

#define RECORD_STEPS 8u /* to find a record's schema */
/* In the last run. A batch that expands much gets fewer steps for each byte, so that a small request cannot take minutes. */
#define BATCH_STEPS_BASE      (UINT64_C(10) * VALUE_STEPS_BASE)
#define STEPS_PER_OPENED_BYTE 16u
#define MISSING_KEYS_MAX      64u /* of one lookup; a batch with more needs several */
#define FAULT_TEXT_MAX        700

/* One pass over the records. */
struct check_run {
    struct record_check *check;
    bool is_on_loop;
    uint64_t steps_left;
    size_t memory_left; /* without what the codecs have gained in this run */
    size_t kept_before; /* by the codec of the current call */
    bool lacks_memory;
    struct value_codec **codecs; /* off the loop: one for each entry of the set, made when it is needed */
    char topic_subjects[RECORD_SIDES][TOPIC_NAME_MAX + sizeof "-value"];
    struct slice subjects[RECORD_SIDES]; /* those of SUBJECT_BY_TOPIC */
    int32_t index;                       /* of the current record */
    enum record_side side;
};

static const char *const record_side_names[RECORD_SIDES] = {"key", "value"};

/* A subject that is named after a record's type has ACLs of its own, so the right to write to the topic does not reveal it. */
static bool may_show_reason(const struct check_run *run)
{
    return run->check->rules.sides[run->side].strategy == SUBJECT_BY_TOPIC ||
           !schema_finder_has_authorizer(schema_cache_finder(run->check->cache));
}

/* Returns false. */
static PRINTF_LIKE(2, 3) bool refuse_checked_record(struct check_run *run, const char *format, ...)
{
    struct record_check *check = run->check;
    char reason[FAULT_TEXT_MAX];
    if (run->steps_left == 0) return false;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    charset_mend_utf8((uint8_t *)reason, strlen(reason));
    charset_make_printable((uint8_t *)reason, strlen(reason));
    if (!check->faults) check->faults = arena_calloc(&check->arena, RECORD_CHECK_FAULTS_MAX, sizeof *check->faults);
    if (!may_show_reason(run)) {
        if (check->fault_count == 0) check->hidden_reason = arena_text(&check->arena, slice_str(reason));
        (void)snprintf(reason, sizeof reason, "only the broker's log says why, because the schema's subject has ACLs of its own");
    }
    check->faults[check->fault_count++] =
        (struct record_fault){run->index, KAFKA_INVALID_RECORD,
                              ARENA_TEXT(&check->arena, "The %s of record %d in the batch fails the schema check of topic %s: %s.",
                                         record_side_names[run->side], run->index, check->rules.topic, reason)};
    return false;
}

static void note_missing_key(struct record_check *check, const struct schema_key *key)
{
    if (!check->missing) check->missing = schema_lookup_create();
    check->missing->user_id = check->user_id;
    for (size_t i = 0; i < check->missing->query_count; i++) {
        if (schema_key_compare(key, &check->missing->queries[i].key) == 0) return;
    }
    if (check->missing->query_count < MISSING_KEYS_MAX) schema_lookup_add(check->missing, key);
}

/* The index of the entry with the schema. -1 if the record is refused, or the schema has to be looked up. */
static int64_t find_schema_entry(struct check_run *run, const struct schema_key *key)
{
    int64_t at = schema_set_find(run->check->schemas, key);
    if (at < 0) {
        note_missing_key(run->check, key);
        return -1;
    }
    struct schema_entry *entry = run->check->schemas->entries[at];
    if (!atomic_load_explicit(&entry->is_used, memory_order_relaxed)) entry->is_used = true;
    return entry->schema || refuse_checked_record(run, "%s", entry->refusal) ? at : -1;
}

/* NULL if the record is refused. */
static struct value_codec *codec_of_entry(struct check_run *run, int64_t at)
{
    struct schema_set *set = run->check->schemas;
    struct schema_entry *entry = set->entries[at];
    if (!entry->schema->parsed) {
        char name[SCHEMA_NAME_MAX];
        schema_key_print(&entry->key, name);
        (void)refuse_checked_record(run, "schema %s cannot be read: %s", name, entry->schema->error);
        return NULL;
    }
    if (!run->is_on_loop && !run->codecs) run->codecs = mem_calloc(set->count, sizeof(struct value_codec *));
    struct value_codec **codec = run->is_on_loop ? &entry->codec : &run->codecs[at];
    run->kept_before = value_codec_memory(*codec);
    if (!*codec) *codec = value_codec_create(entry->schema->parsed);
    value_codec_limit_memory(*codec, run->kept_before + run->memory_left);
    return *codec;
}

/* Counts what a call has added to the codec of codec_of_entry(). */
static void end_codec_call(struct check_run *run, int64_t at, const struct value_codec *codec)
{
    size_t growth = value_codec_memory(codec) - run->kept_before;
    run->memory_left -= min_size(run->memory_left, growth);
    if (value_codec_lacks_memory(codec)) {
        run->lacks_memory = true;
        run->steps_left = 0;
    }
    if (run->is_on_loop && growth > 0) schema_cache_count_codec(run->check->cache, run->check->schemas->entries[at]);
}

static bool refuse_by_schema(struct check_run *run, const struct schema_key *key, const char *reason)
{
    char name[SCHEMA_NAME_MAX];
    schema_key_print(key, name);
    return refuse_checked_record(run, "it does not fit schema %s: %s", name, reason);
}

/* The subject has the name of the record's type, which only its schema knows. So this finds the schema twice. */
static int64_t find_entry_by_record_name(struct check_run *run, struct schema_key key, const struct value_frame *frame)
{
    const struct schema_rules *rules = &run->check->rules;
    int64_t at = find_schema_entry(run, &key);
    struct value_codec *codec = at < 0 ? NULL : codec_of_entry(run, at);
    if (!codec) return -1;
    struct value_error error;
    struct slice name = value_type_name(codec, frame, &run->steps_left, &error);
    end_codec_call(run, at, codec);
    if (!name.p) {
        (void)refuse_by_schema(run, &key, error.message);
        return -1;
    }
    char subject[SUBJECT_BYTES_MAX + 2]; /* a name that is cut off is longer than any subject */
    bool has_topic = rules->sides[run->side].strategy == SUBJECT_BY_TOPIC_AND_RECORD;
    (void)snprintf(subject, sizeof subject, "%s%s%.*s", has_topic ? rules->topic : "", has_topic ? "-" : "", SLICE_ARG(name));
    key.subject = slice_str(subject);
    return find_schema_entry(run, &key);
}

static struct slice schema_id_header(struct record record, enum record_side side)
{
    struct slice last = SLICE_NULL;
    for (struct record_header header; record.header_count > 0 && record_next_header(&record, &header);) {
        if (value_is_id_header(header.key, side == RECORD_KEY)) last = header.value;
    }
    return last;
}

/* False if the record is refused, or cannot be judged yet. */
static bool check_record_side(struct check_run *run, const struct record *record)
{
    const struct schema_rules *rules = &run->check->rules;
    struct slice bytes = run->side == RECORD_KEY ? record->key : record->value;
    struct value_frame frame;
    struct value_error error NOT_ZEROED;
    if (rules->sides[run->side].check == SCHEMA_CHECK_NONE || !bytes.p) return true;
    if (!value_read_frame(bytes, schema_id_header(*record, run->side), &frame, &error))
        return refuse_checked_record(run, "%s", error.message);
    struct schema_key key = {.id = frame.id, .subject = run->subjects[run->side]};
    key.is_parsed = rules->sides[run->side].check != SCHEMA_CHECK_ID || !key.subject.p;
    if (frame.guid.p) memcpy(key.guid, frame.guid.p, sizeof key.guid);
    int64_t at = key.subject.p ? find_schema_entry(run, &key) : find_entry_by_record_name(run, key, &frame);
    if (at < 0 || rules->sides[run->side].check == SCHEMA_CHECK_ID || run->check->missing) return at >= 0;
    struct value_codec *codec = codec_of_entry(run, at);
    if (!codec) return false;
    bool fits = value_check_within(codec, &frame, &run->steps_left, &error);
    end_codec_call(run, at, codec);
    return fits || refuse_by_schema(run, &key, error.message);
}

static void check_all_records(struct check_run *run, const struct record_batch *batch, struct slice records)
{
    struct record_iterator iterator = {.batch = batch, .r = reader_make(records)};
    struct record record;
    for (; run->check->fault_count < RECORD_CHECK_FAULTS_MAX && record_iterator_next(&iterator, &record); run->index++) {
        run->steps_left = run->steps_left > RECORD_STEPS ? run->steps_left - RECORD_STEPS : 0;
        if (run->steps_left == 0) return;
        for (run->side = RECORD_KEY; run->side < RECORD_SIDES; run->side++) {
            int32_t faults = run->check->fault_count;
            if (!check_record_side(run, &record) && run->check->fault_count > faults) break;
        }
    }
}

static void name_topic_subjects(struct check_run *run)
{
    const struct schema_rules *rules = &run->check->rules;
    size_t size = strlen(rules->topic);
    for (enum record_side side = RECORD_KEY; side < RECORD_SIDES; side++) {
        if (rules->sides[side].check == SCHEMA_CHECK_NONE || rules->sides[side].strategy != SUBJECT_BY_TOPIC) continue;
        char *subject = memcpy(run->topic_subjects[side], rules->topic, size);
        subject[size] = '-';
        memcpy(subject + size + 1, record_side_names[side], strlen(record_side_names[side]) + 1);
        run->subjects[side] = slice_str(subject);
    }
}

/* One bad record decides, whatever schemas are missing. */
static enum record_check_state conclude_check_run(const struct check_run *run, uint64_t steps, bool is_last)
{
    struct record_check *check = run->check;
    if (check->fault_count > 0) check->message = check->faults[0].message;
    if (check->fault_count > 0) return RECORD_CHECK_REFUSED;
    if (check->missing) return RECORD_CHECK_NEEDS_SCHEMAS;
    if (run->steps_left > 0) return RECORD_CHECK_PASSED;
    if (!is_last || run->lacks_memory) return RECORD_CHECK_NEEDS_MORE;
    check->message =
        ARENA_TEXT(&check->arena, "The schema check of topic %s takes more than %llu steps for this batch: send smaller batches.",
                   check->rules.topic, (unsigned long long)steps);
    return RECORD_CHECK_REFUSED;
}

void record_check_run(struct record_check *check, const struct record_batch *batch, struct slice records,
                      const struct check_allowance *allowance)
{
    ASSERT(check->state == RECORD_CHECK_NEEDS_MORE);
    uint64_t steps =
        BATCH_STEPS_BASE + (uint64_t)VALUE_STEPS_PER_BYTE * record_batch_size(batch) + (uint64_t)STEPS_PER_OPENED_BYTE * records.n;
    if (allowance->steps) steps = allowance->steps;
    struct check_run run = {
        .check = check, .is_on_loop = allowance->is_on_loop, .steps_left = steps, .memory_left = allowance->memory_bytes};
    name_topic_subjects(&run);
    check_all_records(&run, batch, records);
    for (size_t i = 0; run.codecs && i < check->schemas->count; i++) value_codec_destroy(run.codecs[i]);
    mem_free(run.codecs);
    check->state = conclude_check_run(&run, steps, allowance->steps == 0);
}

static void on_missing_looked_up(struct schema_lookup *lookup, int64_t)
{
    struct record_check *check = lookup->user;
    schema_cache_take(check->cache, check->rules.topic, lookup, &check->schemas);
    check->state = RECORD_CHECK_NEEDS_MORE;
    for (const struct schema_query *query = lookup->queries; query < lookup->queries + lookup->query_count; query++) {
        if (query->schema || query->refusal) continue;
        char name[SCHEMA_NAME_MAX];
        schema_key_print(&query->key, name);
        check->state = RECORD_CHECK_UNAVAILABLE;
        check->message = ARENA_TEXT(&check->arena, "Schema %s for topic %s cannot be looked up now, because %s", name, check->rules.topic,
                                    lookup->trouble);
        break;
    }
    check->on_looked_up(check->user);
}

void record_check_look_up(struct record_check *check, void (*done)(void *user), void *user)
{
    ASSERT(check->state == RECORD_CHECK_NEEDS_SCHEMAS);
    struct schema_lookup *lookup = check->missing;
    check->missing = NULL;
    check->on_looked_up = done;
    check->user = user;
    lookup->done = on_missing_looked_up;
    lookup->user = check;
    schema_cache_send(check->cache, lookup);
}

struct record_check *record_check_create(struct schema_cache *cache, const struct schema_rules *rules, uint64_t user_id)
{
    struct record_check *check = mem_alloc(sizeof *check);
    check->user_id = user_id;
    check->rules = *rules;
    check->cache = cache;
    check->schemas = schema_cache_get(cache, rules->topic);
    arena_init(&check->arena, SIZE_MAX);
    return check;
}

void record_check_destroy(struct record_check *check)
{
    if (!check) return;
    schema_lookup_destroy(check->missing);
    schema_set_unref(check->schemas);
    arena_deinit(&check->arena);
    mem_free(check);
}
