#include "broker/registry/check/check_internal.h"

#include "broker/registry/core/record_schemas.h"
#include "broker/registry/topic/schemas_topic.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/pool.h"

#include <stdio.h>

#define SWEEP_US              60000000   /* unused schemas are dropped this often, and the catalog if none is left */
#define FETCH_BYTES_ON_A_LOOP (64 << 10) /* more would keep the shard from its clients for milliseconds */
#define LACKS_MEMORY          "the parsed schemas that records use have taken their memory, of which one user may have three quarters"

/* Versions with the same texts share one parsed schema. */
struct finder_schema {
    struct shared_schema shared; /* first: the last reference frees the whole */
    struct fingerprint key;
    struct pool_holding memory; /* that of its texts, until it is parsed */
    struct parse_job *job;      /* NULL once it is parsed */
    bool is_dropped;            /* it has turned out too large for what is left */
};

/* One job runs at a time. If the finder is destroyed meanwhile, the job is freed later. */
struct parse_job {
    struct env_op op;
    struct list_node node;
    struct finder_state *state; /* NULL: it was destroyed */
    struct finder_schema *schema;
    struct arena arena;
    struct schema_source source;
    struct schema *parsed;
    struct slice error, unchecked;
    const char *name; /* of the first version with these texts */
};

struct finder_state {
    struct schema_finder *finder;
    struct schemas_topic topic;
    struct map schemas; /* by key */
    struct pool memory;
    struct finder_schema *unparsed; /* stands for all schemas that need only be registered */
    /* Lookups wait for a round to begin, for it to end, and for their schemas to be parsed. */
    struct list unsynced, syncing, parsing;
    struct list jobs; /* that have not begun */
    struct parse_job *running;
    struct env_timer deadline, sweep;
    struct log_limit unchecked_lines;
};

struct schema_finder {
    struct schema_finder_options options;
    struct finder_state *state; /* NULL while nobody needs a schema */
};

/* ---- schemas, keys and lookups ---- */

static char *copy_of_text(struct slice text)
{
    char *copy = mem_alloc(text.n + 1);
    return memcpy(copy, text.p, text.n);
}

struct shared_schema *shared_schema_ref(struct shared_schema *schema)
{
    schema->references++;
    return schema;
}

void shared_schema_unref(struct shared_schema *schema)
{
    if (!schema || --schema->references > 0) return;
    schema_destroy(schema->parsed);
    mem_free(schema->error);
    mem_free(schema);
}

int schema_key_compare(const struct schema_key *a, const struct schema_key *b)
{
    if (a->id != b->id) return a->id > b->id ? 1 : -1;
    int order = a->id < 0 ? memcmp(a->guid, b->guid, sizeof a->guid) : 0;
    if (order == 0) order = a->is_parsed - b->is_parsed;
    return order ? order : slice_compare(a->subject, b->subject);
}

void schema_key_print(const struct schema_key *key, char name[static SCHEMA_NAME_MAX])
{
    (void)snprintf(name, SCHEMA_NAME_MAX, "%d", key->id);
    for (size_t i = 0, at = 0; key->id < 0 && i < sizeof key->guid; i++)
        at += (size_t)snprintf(name + at, SCHEMA_NAME_MAX - at, i == 4 || i == 6 || i == 8 || i == 10 ? "-%02x" : "%02x", key->guid[i]);
}

static struct schema_lookup *lookup_of_message(struct env_message *message) { return CONTAINER_OF(message, struct schema_lookup, message); }
static struct schema_lookup *lookup_of_node(struct list_node *node) { return CONTAINER_OF(node, struct schema_lookup, node); }
static void drop_lookup_message(struct env_message *message) { schema_lookup_destroy(lookup_of_message(message)); }

struct schema_lookup *schema_lookup_create(void)
{
    struct schema_lookup *lookup = mem_alloc(sizeof *lookup);
    lookup->message.dropped = drop_lookup_message;
    arena_init(&lookup->arena, SIZE_MAX);
    return lookup;
}

void schema_lookup_destroy(struct schema_lookup *lookup)
{
    if (!lookup) return;
    for (size_t i = 0; i < lookup->query_count; i++) shared_schema_unref(lookup->queries[i].schema);
    arena_deinit(&lookup->arena);
    mem_free(lookup);
}

void schema_lookup_add(struct schema_lookup *lookup, const struct schema_key *key)
{
    ARRAY_GROW_IN(&lookup->arena, lookup->queries, lookup->query_count, lookup->query_capacity, 4);
    struct schema_query *query = &lookup->queries[lookup->query_count++];
    query->key = *key;
    if (key->subject.p) query->key.subject.p = (const uint8_t *)arena_text(&lookup->arena, key->subject);
}

static void on_lookup_back(struct env_message *message, int64_t now_us)
{
    struct schema_lookup *lookup = lookup_of_message(message);
    lookup->done(lookup, now_us);
    schema_lookup_destroy(lookup);
}

static void return_lookup(struct schema_lookup *lookup)
{
    lookup->message.deliver = on_lookup_back;
    env_post(lookup->home, &lookup->message);
}

/* ---- parsing, on another thread ---- */

static void free_parse_job(struct parse_job *job)
{
    schema_destroy(job->parsed);
    arena_deinit(&job->arena);
    mem_free(job);
}

static void run_parse_job(void *arg)
{
    struct parse_job *job = arg;
    job->parsed = schema_parse(&job->source, &job->arena, &job->error);
    if (job->parsed) job->unchecked = value_unchecked(job->parsed, &job->arena);
}

static bool waits_for_parsing(const struct schema_lookup *lookup)
{
    for (size_t i = 0; i < lookup->query_count; i++) {
        if (lookup->queries[i].schema && CONTAINER_OF(lookup->queries[i].schema, struct finder_schema, shared)->job) return true;
    }
    return false;
}

static void take_back_dropped(struct schema_lookup *lookup)
{
    for (struct schema_query *query = lookup->queries; query < lookup->queries + lookup->query_count; query++) {
        if (!query->schema || !CONTAINER_OF(query->schema, struct finder_schema, shared)->is_dropped) continue;
        shared_schema_unref(query->schema);
        query->schema = NULL;
        lookup->trouble = LACKS_MEMORY;
    }
}

static void forget_finder_schema(struct finder_state *state, struct finder_schema *schema)
{
    pool_release(&state->memory, &schema->memory);
    (void)map_remove(&state->schemas, MAP_KEY(&schema->key));
    shared_schema_unref(&schema->shared);
}

static bool has_schema_memory(struct finder_state *state, const struct pool_holding *holding, uint64_t user_id, size_t more)
{
    if (pool_percent_used(&state->memory, holding, user_id, more) <= 100) return true;
    budget_reached(env_budgets(state->topic.env), BUDGET_SCHEMA_BYTES,
                   LACKS_MEMORY ": %zu of %zu bytes are in use. Raise schema.registry.max.bytes", state->memory.used, state->memory.size);
    return false;
}

static void continue_parsing(struct finder_state *state)
{
    LIST_FOR_EACH (&state->parsing, node) {
        if (waits_for_parsing(lookup_of_node(node))) continue;
        list_remove(node);
        take_back_dropped(lookup_of_node(node));
        return_lookup(lookup_of_node(node));
    }
    if (state->running || list_is_empty(&state->jobs)) return;
    state->running = CONTAINER_OF(list_pop_front(&state->jobs), struct parse_job, node);
    env_work(state->topic.env, &state->running->op, run_parse_job, state->running);
}

static void on_schema_parsed(struct env_op *op, enum err err, int64_t now_us)
{
    struct parse_job *job = CONTAINER_OF(op, struct parse_job, op);
    struct finder_state *state = job->state;
    struct finder_schema *schema = job->schema;
    ASSERT(err == ERR_OK && state); /* a job is never cancelled */
    pool_set(&state->memory, &schema->memory, job->parsed ? schema_memory(job->parsed) : 0);
    schema->shared.parsed = job->parsed;
    schema->shared.error = job->parsed ? NULL : copy_of_text(job->error);
    if (job->unchecked.p)
        log_line_limited(env_logger(state->topic.env), &state->unchecked_lines, now_us, "schemas with unchecked parts", "schemas",
                         "%s " VALUE_UNCHECKED_WORDS ": %.*s", job->name, SLICE_ARG(job->unchecked));
    schema->job = state->running = NULL;
    job->parsed = NULL;
    free_parse_job(job);
    schema->is_dropped = !has_schema_memory(state, &schema->memory, POOL_NO_USER, 0);
    if (schema->is_dropped) forget_finder_schema(state, schema);
    continue_parsing(state);
}

static void on_parse_job_dropped(struct env_op *op)
{
    struct parse_job *job = CONTAINER_OF(op, struct parse_job, op);
    if (job->state) job->state->running = NULL;
    free_parse_job(job);
}

/* The catalog may change while the job waits, so the job has a copy of the texts. */
static void queue_parse_job(struct finder_state *state, struct finder_schema *schema, const struct schema_source *source,
                            const struct subject_version *version)
{
    struct parse_job *job = schema->job = mem_alloc(sizeof *job);
    *job = (struct parse_job){
        .op = {.done = on_schema_parsed, .dropped = on_parse_job_dropped}, .state = state, .schema = schema, .source = *source};
    arena_init(&job->arena, SIZE_MAX);
    struct schema_reference *references = arena_calloc(&job->arena, source->reference_count, sizeof *references);
    for (size_t i = 0; i < source->reference_count; i++) {
        references[i].name = arena_copy(&job->arena, source->references[i].name);
        references[i].text = arena_copy(&job->arena, source->references[i].text);
    }
    job->name = ARENA_TEXT(&job->arena, "schema %d of subject %s", version->id, version->subject->name);
    job->source.references = references;
    job->source.memory_max = max_size(state->memory.size / 2, SCHEMA_MEMORY_LEAST);
    job->source.text = arena_copy(&job->arena, source->text);
    list_push_back(&state->jobs, &job->node);
}

/* ---- answering ---- */

static void mix_fingerprint(struct fingerprint *print, struct slice text)
{
    for (size_t i = 0; i < ARRAY_COUNT(print->halves); i++) print->halves[i] = map_hash(print->halves[i], text);
}

static struct fingerprint fingerprint_of_source(const struct finder_state *state, const struct schema_source *source, size_t *size)
{
    struct fingerprint print = catalog_fingerprint(&state->topic.catalog, source->text);
    mix_fingerprint(&print, slice_str(schema_type_name(source->type)));
    *size = source->text.n;
    for (size_t i = 0; i < source->reference_count; i++) {
        mix_fingerprint(&print, source->references[i].name);
        mix_fingerprint(&print, source->references[i].text);
        *size += source->references[i].text.n;
    }
    return print;
}

/* NULL if the schemas in use already have their memory. */
static struct finder_schema *find_or_add_schema(struct finder_state *state, const struct schema_source *source,
                                                const struct subject_version *version, uint64_t user_id)
{
    size_t size = 0;
    struct fingerprint key = fingerprint_of_source(state, source, &size);
    struct finder_schema *schema = map_get(&state->schemas, MAP_KEY(&key));
    if (schema || !has_schema_memory(state, NULL, user_id, size)) return schema;
    schema = mem_alloc(sizeof *schema);
    *schema = (struct finder_schema){.shared.references = 1, .key = key};
    pool_assign(&state->memory, &schema->memory, user_id);
    pool_set(&state->memory, &schema->memory, size);
    map_put(&state->schemas, MAP_KEY(&schema->key), schema);
    queue_parse_job(state, schema, source, version);
    return schema;
}

static void answer_schema_query(struct finder_state *state, struct schema_lookup *lookup, struct schema_query *query, bool is_fresh)
{
    char name[SCHEMA_NAME_MAX];
    struct slice reason = SLICE_NULL;
    struct schema_source source;
    LOCAL_ARENA(scratch, SIZE_MAX);
    schema_key_print(&query->key, name);
    const struct subject_version *version = catalog_find_for_record(&state->topic.catalog, query->key.id, query->key.id < 0 ? name : NULL,
                                                                    (const char *)query->key.subject.p, &scratch, &reason);
    if (version && catalog_schema_source(&state->topic.catalog, version, &scratch, &source, &reason)) {
        struct finder_schema *schema =
            query->key.is_parsed ? find_or_add_schema(state, &source, version, lookup->user_id) : state->unparsed;
        if (schema) query->schema = shared_schema_ref(&schema->shared);
        if (!schema) lookup->trouble = LACKS_MEMORY;
    } else if (is_fresh && version) {
        query->refusal = ARENA_TEXT(&lookup->arena, "schema %s cannot be read: %.*s", name, SLICE_ARG(reason));
    } else if (is_fresh) {
        query->refusal = arena_text(&lookup->arena, reason);
    }
}

/* `is_fresh`: a round has begun and ended since the lookup came. A catalog that was never whole may lack a deletion, and is not used. */
static void answer_lookup(struct finder_state *state, struct schema_lookup *lookup, bool is_fresh)
{
    const char *trouble = *state->topic.trouble ? state->topic.trouble : "it is still being read";
    if (!is_fresh) lookup->trouble = ARENA_TEXT(&lookup->arena, "the topic " SCHEMAS_TOPIC " could not be read in time: %s", trouble);
    for (size_t i = 0; i < lookup->query_count && state->topic.synced_us > 0; i++)
        answer_schema_query(state, lookup, &lookup->queries[i], is_fresh);
    list_remove(&lookup->node);
    list_push_back(&state->parsing, &lookup->node);
}

static void watch_oldest_lookup(struct finder_state *state)
{
    struct list_node *oldest = list_first(list_is_empty(&state->syncing) ? &state->unsynced : &state->syncing);
    if (oldest)
        env_timer_set(state->topic.env, &state->deadline, lookup_of_node(oldest)->deadline_us);
    else
        env_timer_clear(state->topic.env, &state->deadline);
}

static void on_lookup_deadline(struct env_timer *timer, int64_t now_us)
{
    struct finder_state *state = CONTAINER_OF(timer, struct finder_state, deadline);
    struct list *lists[] = {&state->syncing, &state->unsynced};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        LIST_FOR_EACH (lists[i], node) {
            if (lookup_of_node(node)->deadline_us <= now_us) answer_lookup(state, lookup_of_node(node), false);
        }
    }
    continue_parsing(state);
    watch_oldest_lookup(state);
}

static void on_finder_round_begun(struct schemas_topic *topic)
{
    struct finder_state *state = CONTAINER_OF(topic, struct finder_state, topic);
    for (struct list_node *node; (node = list_pop_front(&state->unsynced));) list_push_back(&state->syncing, node);
}

static void on_finder_round_over(struct schemas_topic *topic)
{
    struct finder_state *state = CONTAINER_OF(topic, struct finder_state, topic);
    *topic->trouble = '\0';
    LIST_FOR_EACH (&state->syncing, node) answer_lookup(state, lookup_of_node(node), true);
    continue_parsing(state);
    watch_oldest_lookup(state);
}

/* ---- life ---- */

static void destroy_finder_state(struct finder_state *state)
{
    struct list *lists[] = {&state->unsynced, &state->syncing, &state->parsing};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        for (struct list_node *node; (node = list_pop_front(lists[i]));) schema_lookup_destroy(lookup_of_node(node));
    }
    for (struct list_node *node; (node = list_pop_front(&state->jobs));) free_parse_job(CONTAINER_OF(node, struct parse_job, node));
    if (state->running) state->running->state = NULL;
    MAP_FOR_EACH (&state->schemas, struct finder_schema, schema) forget_finder_schema(state, schema);
    shared_schema_unref(&state->unparsed->shared);
    map_deinit(&state->schemas);
    env_timer_clear(state->topic.env, &state->deadline);
    env_timer_clear(state->topic.env, &state->sweep);
    schemas_topic_deinit(&state->topic);
    env_budgets(state->topic.env)->pools[BUDGET_SCHEMA_BYTES] = NULL;
    state->finder->state = NULL;
    mem_free(state);
}

static void on_finder_sweep(struct env_timer *timer, int64_t now_us)
{
    struct finder_state *state = CONTAINER_OF(timer, struct finder_state, sweep);
    bool is_unused = map_count(&state->schemas) == 0 && state->unparsed->shared.references == 1;
    bool was_idle = is_unused && list_is_empty(&state->unsynced) && list_is_empty(&state->syncing);
    MAP_FOR_EACH (&state->schemas, struct finder_schema, schema) {
        if (!schema->job && schema->shared.references == 1) forget_finder_schema(state, schema);
    }
    if (was_idle)
        destroy_finder_state(state);
    else
        env_timer_set(state->topic.env, timer, now_us + SWEEP_US);
}

static struct finder_state *create_finder_state(struct schema_finder *finder, int64_t now_us)
{
    const struct schema_finder_options *options = &finder->options;
    struct finder_state *state = mem_alloc(sizeof *state);
    state->finder = finder;
    state->memory.size = schemas_bytes_max(options->config);
    env_budgets(options->env)->pools[BUDGET_SCHEMA_BYTES] = &state->memory;
    state->unparsed = mem_alloc(sizeof *state->unparsed);
    state->unparsed->shared.references = 1;
    state->topic = (struct schemas_topic){.env = options->env,
                                          .config = options->config,
                                          .image = options->image,
                                          .dialer = options->dialer,
                                          .fetch_bytes = FETCH_BYTES_ON_A_LOOP,
                                          .on_round_begun = on_finder_round_begun,
                                          .on_round_over = on_finder_round_over};
    schemas_topic_set_own_address(&state->topic, options->own_host, options->own_port);
    schemas_topic_init(&state->topic);
    map_init(&state->schemas, 0); /* its keys are seeded hashes */
    list_init(&state->unsynced);
    list_init(&state->syncing);
    list_init(&state->parsing);
    list_init(&state->jobs);
    env_timer_init(&state->deadline, on_lookup_deadline);
    env_timer_init(&state->sweep, on_finder_sweep);
    env_timer_set(options->env, &state->sweep, now_us + SWEEP_US);
    return state;
}

static void on_lookup_arrived(struct env_message *message, int64_t now_us)
{
    struct schema_lookup *lookup = lookup_of_message(message);
    struct schema_finder *finder = lookup->finder;
    if (!jansson()) {
        lookup->trouble = "this broker cannot read schemas: " JANSSON_MISSING;
        return_lookup(lookup);
        return;
    }
    if (!finder->state) finder->state = create_finder_state(finder, now_us);
    struct finder_state *state = finder->state;
    lookup->deadline_us = now_us + SCHEMA_LOOKUP_US;
    list_push_back(&state->unsynced, &lookup->node);
    if (state->topic.synced_us > 0 && MUTANT("schema_lookup_skips_round")) {
        answer_lookup(state, lookup, true);
        continue_parsing(state);
    }
    schemas_topic_sync(&state->topic);
    watch_oldest_lookup(state);
}

void schema_finder_send(struct schema_finder *finder, struct schema_lookup *lookup)
{
    lookup->finder = finder;
    lookup->message.deliver = on_lookup_arrived;
    env_post(finder->options.env, &lookup->message);
}

struct schema_finder *schema_finder_create(const struct schema_finder_options *options)
{
    struct schema_finder *finder = mem_alloc(sizeof *finder);
    finder->options = *options;
    return finder;
}

void schema_finder_destroy(struct schema_finder *finder)
{
    if (finder && finder->state) destroy_finder_state(finder->state);
    mem_free(finder);
}

bool schema_finder_has_authorizer(const struct schema_finder *finder)
{
    return finder->options.config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0;
}

void schema_finder_on_image(struct schema_finder *finder)
{
    if (finder->state) schemas_topic_on_image(&finder->state->topic);
}
