/* The course of a seed: its rounds, its events and its end. See lake.h. */
#include "tests/sim/table_scenario/lake.h"

#include "common/array.h"
#include "common/crc32c.h"
#include "common/str.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FIRST_DAY_MS     (20000 * LAKE_DAY_MS)
#define CATCH_UP_ROUNDS  40 /* the operator needs some to resume the table */
#define SMALL_FILES_MAX  40u
#define DAY_FILES_MAX    3u
#define MANIFESTS_MAX    120u
#define EVENT_BIT(event) (UINT32_C(1) << (event))
#define MISTAKES         (~(EVENT_BIT(LAKE_RECREATE) - 1)) /* this one and all after it */

static const struct {
    const char *name;
    uint32_t weight, seeds_min;
} EVENTS[] = {
#define LAKE_EVENT_ROW(id, name, weight, seeds) {name, weight, seeds},
    LAKE_EVENTS(LAKE_EVENT_ROW)};

void lake_fail(const struct lake *lake, const char *id, const char *format, ...)
{
    char text[512];
    STR_FORMAT_ARGUMENTS(text, format);
    verdict_fail(&lake->run->verdict, id, "in version %llu: %s", (unsigned long long)lake->version, text);
    _exit(1);
}

void lake_trace(const struct lake *lake, const char *format, ...)
{
    char text[2048];
    STR_FORMAT_ARGUMENTS(text, format);
    lake->run->hash = map_hash(lake->run->hash, slice_str(text));
    if (getenv("SIM_LOG")) (void)fprintf(stderr, "%lld ms: %s\n", (long long)(lake->now_ms - FIRST_DAY_MS), text);
}

/* ---- rounds ---- */

static void restart_writer(struct lake_writer *writer)
{
    writer->has_crashed = false;
    writer->memory = (struct table_memory){0};
    folder_catalog_init(&writer->folder, &writer->world, LAKE_ROOT);
}

/* The operator resumes a stopped table sooner or later, and the log may diverge again just then. Returns the reason why the table does not
 * run, or NULL. */
static const char *run_writer_round(struct lake_writer *writer)
{
    struct lake *lake = writer->lake;
    struct table_options options = lake->options;
    struct table_outcome outcome;
    struct arena arena;
    if (lake->current) options.mode = lake->options.mode = lake->current->state.mode;
    if (lake->now_ms < lake->mode_switched_until_ms) options.mode = options.mode == TABLE_APPEND ? TABLE_LATEST : TABLE_APPEND;
    options.is_compacted |= options.mode == TABLE_LATEST;
    options.resumes = lake->asks_to_resume;
    options.keeps_offsets = lake->cluster > 0; /* only a failover brings a copy with the same offsets */
    lake->asks_to_resume = false;
    writer->author = (struct lake_author){false,         options.resumes, options.known_table != NULL, lake->now_ms + writer->skew_ms,
                                          lake->version, lake->histories};
    writer->is_in_round = true;
    lake->rounds++;
    lake_trace(lake, "writer %td begins%s", writer - lake->writers, options.resumes ? ", and resumes" : "");
    arena_init(&arena, SIZE_MAX);
    table_run_round(&writer->world, &options, &writer->memory, &arena, &outcome);
    enum table_condition condition = outcome.status.condition;
    lake_trace(lake, "writer %td is %s %.*s", writer - lake->writers, table_condition_names[condition], SLICE_ARG(outcome.status.reason));
    lake_check_outcome(lake, &outcome);
    if (outcome.status.table_id.n > 0 && !writer->has_crashed)
        lake->options.known_table = arena_text(&lake->arena, outcome.status.table_id);
    arena_deinit(&arena);
    writer->is_in_round = writer->is_changing_versions = false;
    if (writer->has_crashed) restart_writer(writer);
    if (condition == TABLE_STOPPED && prng_chance(&lake->prng, 1, 2)) lake->asks_to_resume = true;
    if (options.resumes && lake->kinds & EVENT_BIT(LAKE_DIVERGE) && prng_chance(&lake->prng, 1, 2))
        lake->events[LAKE_DIVERGE] += lake_change_topic(lake, LAKE_DIVERGE);
    return condition == TABLE_RUNNING ? NULL : writer->world.reason;
}

/* Returns false if all writers are in a round. */
static bool run_idle_writer(struct lake *lake)
{
    size_t first = prng_chance(&lake->prng, 1, 4) ? prng_below(&lake->prng, LAKE_WRITERS) : 0;
    for (size_t i = 0; i < LAKE_WRITERS; i++) {
        struct lake_writer *writer = &lake->writers[(first + i) % LAKE_WRITERS];
        if (writer->is_in_round) continue;
        (void)run_writer_round(writer);
        return true;
    }
    return false;
}

/* ---- events ---- */

/* A long pause outlasts the metadata files that the built-in catalog keeps. In a quiet one the other writers may have nothing to
 * commit, so that only their sweep stands between the paused writer and a commit of deleted files. */
static bool pause_for_days(struct lake *lake)
{
    if (lake->is_pausing) return false;
    bool is_long = lake->run->input.seed % 16 == 5 && lake->events[LAKE_PAUSE] == 0;
    bool is_quiet = !is_long && prng_chance(&lake->prng, 1, 2);
    if (is_quiet) lake_trim_passed_records(lake);
    lake->is_pausing = true;
    for (int64_t left = is_long ? 110 : prng_range(&lake->prng, 1, 4); left > 0; left--) {
        lake->now_ms += left > 3 ? 20 * LAKE_MINUTE_MS : prng_range(&lake->prng, LAKE_HOUR_MS, 2 * LAKE_DAY_MS);
        if (!is_quiet) lake_produce(lake);
        (void)run_idle_writer(lake);
    }
    lake->is_pausing = false;
    return true;
}

/* A maintenance job that follows a rollback at once leaves no snapshot that shows the rollback. */
static bool roll_back_and_maintain(struct lake *lake)
{
    return lake_act_as_stranger(lake, LAKE_ROLLBACK) && lake_act_as_stranger(lake, LAKE_REWRITE) &&
           lake_act_as_stranger(lake, LAKE_REWRITE) && lake_act_as_stranger(lake, LAKE_EXPIRE);
}

static bool let_event_happen(struct lake *lake, enum lake_event event)
{
    int64_t until_ms = lake->now_ms + prng_range(&lake->prng, 1, 5 * LAKE_MINUTE_MS);
    lake->may_stop |= (EVENT_BIT(event) & MISTAKES) != 0;
    if (event == LAKE_OVERLAP && prng_chance(&lake->prng, 1, 2)) lake_produce(lake);
    if (event == LAKE_OVERLAP) return run_idle_writer(lake);
    if (event == LAKE_PAUSE) return pause_for_days(lake);
    if (event == LAKE_DROP) return lake_drop_table(lake);
    if (event == LAKE_ROLLBACK && lake->version % 4 == 0) return roll_back_and_maintain(lake);
    if (event >= LAKE_DELETE_ROW && event <= LAKE_ROLLBACK) return lake_act_as_stranger(lake, event);
    if (event == LAKE_OUTAGE)
        *(prng_chance(&lake->prng, 1, 2) ? &lake->store_down_until_ms : &lake->registry_down_until_ms) = until_ms;
    else if (event == LAKE_UNMOUNT)
        lake->unmounted_until_ms = until_ms;
    else if (event == LAKE_SWITCH_MODE)
        lake->mode_switched_until_ms = until_ms;
    else
        return lake_change_topic(lake, event);
    return true;
}

/* Returns LAKE_EVENT_KINDS for none. */
static enum lake_event draw_event(struct lake *lake)
{
    uint32_t total = 0;
    enum lake_event event = 0;
    for (size_t i = 0; i < LAKE_EVENT_KINDS; i++) total += EVENTS[i].weight;
    for (uint64_t left = prng_below(&lake->prng, total); left >= EVENTS[event].weight; event++) left -= EVENTS[event].weight;
    return lake->kinds & EVENT_BIT(event) ? event : LAKE_EVENT_KINDS;
}

static bool is_event_of_call(enum lake_event event) { return event >= LAKE_CRASH && event <= LAKE_LATE_EFFECT; }

/* Returns the event if it is one that befalls a call. */
static enum lake_event run_event(struct lake *lake)
{
    enum lake_event event = draw_event(lake);
    if (lake->late_count > 0 && prng_chance(&lake->prng, 1, 3)) lake_apply_late_change(lake, prng_below(&lake->prng, lake->late_count));
    if (event == LAKE_EVENT_KINDS || is_event_of_call(event)) return event;
    lake_trace(lake, "event %s", EVENTS[event].name);
    lake->events[event] += let_event_happen(lake, event);
    return LAKE_EVENT_KINDS;
}

/* After a crash the round goes on, but none of its calls has an effect. Commits are few among the calls, so they get more events, and
 * those of maintenance more pauses. */
enum lake_event lake_before_call(struct lake_writer *writer, bool is_commit)
{
    struct lake *lake = writer->lake;
    enum lake_event fate = writer->has_crashed ? LAKE_REFUSAL : LAKE_EVENT_KINDS;
    uint32_t percent = lake->events_percent * (is_commit ? 4 : 1) / (lake->is_pausing ? 4 : 1);
    lake->now_ms += lake->kinds ? prng_range(&lake->prng, 0, 20) : 0;
    bool may_be_maintenance = is_commit && lake->version != writer->author.version;
    if (may_be_maintenance && !writer->has_crashed && lake->kinds & EVENT_BIT(LAKE_PAUSE) && prng_chance(&lake->prng, 1, 4))
        lake->events[LAKE_PAUSE] += pause_for_days(lake);
    for (bool goes_on = prng_chance(&lake->prng, percent, 100); goes_on && fate == LAKE_EVENT_KINDS;
         goes_on = prng_chance(&lake->prng, 1, 2)) {
        if (lake->kinds && prng_chance(&lake->prng, 1, 3)) lake_produce(lake);
        fate = run_event(lake);
        if (fate != LAKE_EVENT_KINDS) lake->events[fate]++;
        if (fate != LAKE_EVENT_KINDS) lake_trace(lake, "writer %td: %s", writer - lake->writers, EVENTS[fate].name);
    }
    if (fate != LAKE_CRASH) return fate;
    writer->has_crashed = true;
    return (enum lake_event)prng_range(&lake->prng, LAKE_REFUSAL, LAKE_LATE_EFFECT);
}

/* ---- the beginning ---- */

static int64_t tell_writer_time(struct table_world *world)
{
    const struct lake_writer *writer = CONTAINER_OF(world, struct lake_writer, world);
    return writer->lake->now_ms + writer->skew_ms;
}

static uint64_t draw_for_writer(struct table_world *world)
{
    return prng_next(&CONTAINER_OF(world, struct lake_writer, world)->lake->prng);
}

static struct lake *create_lake(struct seed_run *run)
{
    struct lake *lake = mem_alloc(sizeof *lake);
    ASSERT(jansson());
    lake->run = run;
    lake->now_ms = FIRST_DAY_MS;
    lake->page_keys = 1000;
    lake->options =
        (struct table_options){LAKE_TOPIC, TABLE_APPEND, .retention_ms = -1, .maintains = true, .round_bytes = ROUND_BYTES_DEFAULT};
    prng_init(&lake->prng, run->input.seed + (run->input.timing << 40));
    arena_init(&lake->arena, SIZE_MAX);
    map_init(&lake->records_by_name, 0);
    map_init(&lake->objects, 0);
    map_init(&lake->snapshots, 0);
    map_init(&lake->stored_offsets, 0);
    return lake;
}

static void start_lake(struct lake *lake)
{
    lake_topic_create(lake);
    for (struct lake_writer *writer = lake->writers; writer < lake->writers + LAKE_WRITERS; writer++) {
        writer->lake = lake;
        writer->world.now_ms = tell_writer_time;
        writer->world.random = draw_for_writer;
        lake_topic_attach(writer);
        lake_store_attach(writer);
        restart_writer(writer);
    }
}

/* The draws do not depend on --timing, which changes all that follows them. */
static void draw_lake(struct lake *lake)
{
    const uint64_t seed = lake->run->input.seed;
    struct table_options *options = &lake->options;
    struct prng prng;
    prng_init(&prng, ~seed);
    for (enum lake_event event = 0; event < LAKE_EVENT_KINDS; event++) {
        bool is_drawn = prng_chance(&prng, 1, 2) && (seed % 3 == 0 || !(EVENT_BIT(event) & MISTAKES));
        if (is_drawn && seed_allows(lake->run, EVENTS[event].name, NULL)) lake->kinds |= EVENT_BIT(event);
        if (lake->kinds & EVENT_BIT(event)) seed_tell(lake->run, "%s", EVENTS[event].name);
    }
    lake->events_percent = (uint32_t)prng_range(&prng, 1, 8);
    lake->has_rest_catalog = prng_chance(&prng, 1, 3);
    lake->has_odd_records = true;
    lake->page_keys = prng_chance(&prng, 1, 4) ? 40 : 1000;
    options->mode = seed % 4 == 3 ? TABLE_LATEST : TABLE_APPEND;
    options->is_compacted = prng_chance(&prng, 1, 4) || options->mode == TABLE_LATEST;
    options->maintains = seed % 16 != 9;
    if (prng_chance(&prng, 1, 4)) options->retention_ms = prng_range(&prng, 0, 3 * LAKE_DAY_MS);
    if (prng_chance(&prng, 1, 4)) options->round_bytes = (size_t)prng_range(&prng, 14000, 20000);
    for (size_t i = 1; i < LAKE_WRITERS; i++)
        lake->writers[i].skew_ms = prng_chance(&prng, 1, 4) ? prng_range(&prng, -2 * LAKE_DAY_MS, 2 * LAKE_DAY_MS) : 0;
    if (prng_chance(&prng, 2, 3)) lake_add_schema(lake);
    seed_tell(lake->run, "mode %s, %s catalog", table_mode_names[options->mode], lake->has_rest_catalog ? "REST" : "built-in");
}

/* ---- the end ---- */

static void catch_up_table(struct lake *lake)
{
    const char *reason = "it has not begun";
    for (int round = 0; reason || !lake_is_caught_up(lake); round++) {
        if (round == CATCH_UP_ROUNDS)
            lake_fail(lake, "TB-LIVE", "the table does not catch up: %s", reason ? reason : "it says that it runs");
        lake->now_ms += LAKE_MINUTE_MS;
        reason = run_writer_round(lake->writers);
    }
}

/* Each partition gets a last record, so that the checker compares all of them with the final log. */
static void end_lake_faults(struct lake *lake)
{
    lake->kinds = lake->events_percent = 0;
    lake->options.round_bytes = ROUND_BYTES_DEFAULT;
    lake->now_ms += LAKE_HOUR_MS;
    while (lake->late_count > 0) lake_apply_late_change(lake, 0);
    lake_end_transactions(lake);
    catch_up_table(lake);
    for (int32_t p = 0; p < lake->partition_count; p++) lake_produce_batch(lake, p, 1);
    catch_up_table(lake);
}

static void check_table_is_swept(struct lake *lake)
{
    const char *prefix = ARENA_TEXT(&lake->arena, "/skiff-%08x-", crc32c(slice_str(doc_text(lake->metadata, "table-uuid"))));
    MAP_FOR_EACH (&lake->objects, struct lake_object, object)
        object->is_doomed = object->bytes && object->named_in != lake->version && strstr(object->key, prefix);
    lake->now_ms += 4 * LAKE_DAY_MS; /* a clock may have been two days ahead */
    int64_t old_ms = lake->now_ms - LAKE_DAY_MS;
    for (int32_t p = 0; p < lake->partition_count; p++) lake_produce_batch(lake, p, 1);
    int64_t replaced_id = table_json_number(lake->metadata, "current-snapshot-id", NO_SNAPSHOT);
    catch_up_table(lake);
    if (!metadata_snapshot(lake->metadata, replaced_id))
        lake_fail(lake, "TB-TIDY", "the snapshot %lld has expired, although a query may just have begun on it", (long long)replaced_id);
    lake->now_ms += LAKE_HOUR_MS;
    catch_up_table(lake);
    MAP_FOR_EACH (&lake->objects, const struct lake_object, object)
        if (object->is_doomed && object->bytes) lake_fail(lake, "TB-TIDY", "%s has been unused for days", object->key);
    const json_t *snapshots = doc_get(lake->metadata, "snapshots");
    for (size_t i = 0; i < doc_size(snapshots); i++) {
        int64_t id = table_json_number(doc_at(snapshots, i), "snapshot-id", 0);
        if (table_json_number(doc_at(snapshots, i), "timestamp-ms", 0) < old_ms && !metadata_has_reference(lake->metadata, id))
            lake_fail(lake, "TB-TIDY", "the snapshot %lld is days old", (long long)id);
    }
}

static void change_all_partitions(struct lake *lake)
{
    for (int32_t p = 0; p < lake->partition_count; p++) lake_produce_batch(lake, p, 1);
    catch_up_table(lake);
}

/* In mode latest each commit leaves a copy of the table behind. The map has the objects in the order of their creation. */
static void check_copies_are_swept(struct lake *lake)
{
    size_t older = map_count(&lake->objects), seen = 0;
    change_all_partitions(lake);
    MAP_FOR_EACH (&lake->objects, struct lake_object, object)
        object->is_doomed = seen++ >= older && str_begins_with(slice_str(object->key), "data/");
    for (int i = 0; i < 16; i++, lake->now_ms += 15 * LAKE_MINUTE_MS) change_all_partitions(lake);
    MAP_FOR_EACH (&lake->objects, const struct lake_object, object)
        if (object->is_doomed && object->bytes) lake_fail(lake, "TB-TIDY", "%s was replaced hours ago", object->key);
}

/* An unclean election takes the last record, which is a batch of its own, and another record gets its offset. */
static void check_replaced_record(struct lake *lake)
{
    struct lake_partition *log = lake->partitions;
    log->at[--log->end]->is_lost = true;
    log->epoch++;
    lake->histories++;
    lake->may_stop = true;
    lake_produce_batch(lake, 0, 1);
    catch_up_table(lake);
}

static void destroy_lake(struct lake *lake)
{
    seed_count(lake->run, "records", lake->record_count, 1);
    seed_count(lake->run, "rounds", (uint64_t)lake->rounds, 1);
    seed_count(lake->run, "commits", lake->commits, 1);
    MAP_FOR_EACH (&lake->objects, struct lake_object, object) lake_remove_object(object);
    for (int32_t i = 0; i < lake->schema_count; i++) {
        value_codec_destroy(lake->versions[i].values);
        schema_destroy(lake->schemas[i]);
    }
    doc_unref(lake->metadata);
    map_deinit(&lake->stored_offsets);
    map_deinit(&lake->snapshots);
    map_deinit(&lake->objects);
    map_deinit(&lake->records_by_name);
    arena_deinit(&lake->arena);
    mem_free(lake);
}

static void count_lake_events(const struct lake *lake)
{
    struct seed_run *run = lake->run;
    for (size_t i = 0; i < LAKE_EVENT_KINDS; i++) seed_count(run, EVENTS[i].name, lake->events[i], EVENTS[i].seeds_min);
    seed_count(run, "merges", lake->merges, 20);
    seed_count(run, "joins of manifests", lake->joins, 100);
    seed_count(run, "expiries of rows", lake->expiries, 40);
    seed_count(run, "commits with a gap", lake->gaps, 20);
    seed_count(run, "commits that resume", lake->resumptions, 40);
    seed_count(run, "files swept", lake->swept_files, 10);
    seed_count(run, "versions swept", lake->swept_versions, 100);
}

/* ---- the presets ---- */

/* In every 16th seed the log keeps nothing that the table has, so no file can be merged, and manifests must be joined. Half of
 * these have nothing else that removes manifests. */
void lake_run(struct seed_run *run)
{
    struct lake *lake = create_lake(run);
    bool is_crowded = run->input.seed % 16 == 2;
    draw_lake(lake);
    if (run->input.seed % 32 == 2) {
        lake->kinds &= ~(EVENT_BIT(LAKE_REWRITE) | EVENT_BIT(LAKE_DROP));
        lake->options.retention_ms = -1;
    }
    start_lake(lake);
    for (int64_t rounds = is_crowded ? 200 : prng_range(&lake->prng, 20, 60); lake->rounds < rounds;) {
        lake->now_ms += prng_chance(&lake->prng, 1, 16) ? prng_range(&lake->prng, 0, LAKE_DAY_MS) : 12 * LAKE_MINUTE_MS;
        if (is_crowded) lake_trim_passed_records(lake);
        lake_produce(lake);
        if (prng_chance(&lake->prng, 1, 2)) (void)run_event(lake);
        (void)run_idle_writer(lake);
    }
    end_lake_faults(lake);
    if (lake->options.maintains) check_table_is_swept(lake);
    if (lake->options.maintains && lake->options.mode == TABLE_LATEST) check_copies_are_swept(lake);
    if (lake->options.maintains && lake->live_manifests > MANIFESTS_MAX)
        lake_fail(lake, "TB-TIDY", "the table has %zu manifests", lake->live_manifests);
    count_lake_events(lake);
    check_replaced_record(lake);
    destroy_lake(lake);
}

void lake_run_day(struct seed_run *run)
{
    struct lake *lake = create_lake(run);
    size_t most_files = 0;
    lake->has_rest_catalog = run->input.seed % 2 == 0;
    lake_add_schema(lake);
    start_lake(lake);
    lake->now_ms += prng_range(&lake->prng, 0, LAKE_MINUTE_MS - 1);
    for (int64_t minute = 0; minute < LAKE_DAY_MS / LAKE_MINUTE_MS; minute++) {
        for (int i = 0; i < 6; i++) lake_produce_batch(lake, i % lake->partition_count, 10);
        catch_up_table(lake);
        most_files = lake->live_files > most_files ? lake->live_files : most_files;
        if (most_files > SMALL_FILES_MAX)
            lake_fail(lake, "TB-TIDY", "the table has %zu files after %lld minutes", most_files, (long long)minute);
    }
    catch_up_table(lake);
    if (lake->live_files > DAY_FILES_MAX) lake_fail(lake, "TB-TIDY", "the day has ended as %zu files", lake->live_files);
    seed_count(run, "files at the most", most_files, 1);
    seed_count(run, "files in the end", lake->live_files, 1);
    check_table_is_swept(lake);
    destroy_lake(lake);
}
