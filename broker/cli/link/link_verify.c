/* `skiff link verify`: compares the batches that both clusters have, byte for byte.
 *
 * Each side compacts by itself. So a record that only one side has is no difference if its key has a later one, or it was aborted. */
#include "broker/cli/command/progress.h"
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/copy.h"
#include "common/checked.h"
#include "common/mem.h"

static const char ONLY_IN_COPY[] = "only the copy has the record", ONLY_IN_SOURCE[] = "only the source has the record";

/* A record that only one side has. */
struct lone_record {
    struct list_node in_txn;
    int64_t offset, producer_id;
    const char *side;
    bool is_tombstone;
    size_t key_size;
    uint8_t key[];
};

struct comparison {
    int64_t start, end; /* records above `end` only replace earlier ones */
    bool needs_all;
    struct map lone; /* key -> struct lone_record */
    struct list in_txns;
    struct map unended; /* producer id -> struct lone_record, for a transaction that the source has compacted away, until its marker */
    int64_t differs_at; /* -1: nowhere */
    const char *difference;
};

static void note_difference(struct comparison *c, int64_t offset, const char *what)
{
    if (c->differs_at >= 0 && c->differs_at <= offset) return;
    c->differs_at = offset;
    c->difference = what;
}

static void note_unopened_batch(struct comparison *c, const struct record_batch *batch, enum err err)
{
    note_difference(c, batch->base_offset, err == ERR_NO_SNAPPY ? "a batch cannot be opened: " SNAPPY_MISSING : "a batch cannot be opened");
}

static void forget_lone_record(struct comparison *c, struct slice key)
{
    struct lone_record *lone = map_remove(&c->lone, key);
    if (lone && list_is_linked(&lone->in_txn)) list_remove(&lone->in_txn);
    mem_free(lone);
}

static void take_lone_record(struct comparison *c, const struct record_batch *batch, const struct record *record, const char *side)
{
    bool is_compared = record->offset >= c->start && record->offset < c->end;
    bool is_needed = c->needs_all && side == ONLY_IN_SOURCE;
    /* A needed record of a transaction gets a key that no other has, so that only its abort makes up for it. */
    struct slice key = !is_needed ? record->key : record_batch_is_transactional(batch) ? MAP_KEY(&record->offset) : SLICE_NULL;
    if (slice_is_null(key)) {
        if (is_compared) note_difference(c, record->offset, side);
        return;
    }
    bool is_tombstone = slice_is_null(record->value) && !is_needed;
    forget_lone_record(c, key);
    if (!is_compared) return;
    struct lone_record *lone = mem_alloc(sizeof *lone + key.n);
    *lone = (struct lone_record){
        .offset = record->offset, .producer_id = batch->producer_id, .side = side, .is_tombstone = is_tombstone, .key_size = key.n};
    memcpy(lone->key, key.p, key.n);
    map_put(&c->lone, slice_make(lone->key, lone->key_size), lone);
    if (record_batch_is_transactional(batch)) list_push_back(&c->in_txns, &lone->in_txn);
}

/* The source compacts only transactions that have ended. If it has removed the marker too, the copy would wait for that forever. */
static void take_lone_batch(struct comparison *c, const struct record_batch *batch)
{
    if (!record_batch_is_transactional(batch) || record_batch_is_control(batch) || batch->count == 0) return;
    if (batch->base_offset >= c->end || map_get(&c->unended, MAP_KEY(&batch->producer_id))) return;
    struct lone_record *lone = mem_alloc(sizeof *lone);
    *lone = (struct lone_record){.offset = batch->base_offset, .producer_id = batch->producer_id};
    map_put(&c->unended, MAP_KEY(&lone->producer_id), lone);
}

static bool needs_later_batches(const struct comparison *c) { return map_count(&c->lone) > 0 || map_count(&c->unended) > 0; }

static void take_compared_marker(struct comparison *c, int64_t producer_id, bool is_abort)
{
    mem_free(map_remove(&c->unended, MAP_KEY(&producer_id)));
    LIST_FOR_EACH (&c->in_txns, node) {
        struct lone_record *lone = CONTAINER_OF(node, struct lone_record, in_txn);
        if (lone->producer_id != producer_id) continue;
        list_remove(node);
        if (is_abort) forget_lone_record(c, slice_make(lone->key, lone->key_size));
    }
}

static bool are_records_equal(const struct record *a, const struct record *b)
{
    return a->timestamp == b->timestamp && slice_equal(a->key, b->key) && slice_equal(a->value, b->value) &&
           slice_equal(a->headers, b->headers);
}

/* One of the two may be NULL. */
static void compare_records(struct comparison *c, const struct record_batch *batches[static 2])
{
    static const char *const sides[] = {ONLY_IN_COPY, ONLY_IN_SOURCE};
    struct record_iterator iterators[2] = {0};
    struct record records[2] = {0};
    bool has[2] = {false, false};
    for (int i = 0; i < 2; i++) {
        struct txn_marker marker;
        if (batches[i] && record_batch_read_marker(batches[i], &marker)) take_compared_marker(c, batches[i]->producer_id, marker.is_abort);
        if (!batches[i] || batches[i]->count == 0 || record_batch_is_control(batches[i])) continue;
        enum err err = record_iterator_init(&iterators[i], batches[i], OPENED_BYTES_MAX);
        has[i] = !err && record_iterator_next(&iterators[i], &records[i]);
        if (!has[i]) note_unopened_batch(c, batches[i], err);
    }
    while (has[0] || has[1]) {
        int first = has[0] && (!has[1] || records[0].offset <= records[1].offset) ? 0 : 1;
        if (has[0] && has[1] && records[0].offset == records[1].offset) {
            if (!are_records_equal(&records[0], &records[1])) note_difference(c, records[0].offset, "the records differ");
            if (!slice_is_null(records[0].key)) forget_lone_record(c, records[0].key);
            has[1] = record_iterator_next(&iterators[1], &records[1]);
        } else {
            take_lone_record(c, batches[first], &records[first], sides[first]);
        }
        has[first] = record_iterator_next(&iterators[first], &records[first]);
    }
    for (int i = 0; i < 2; i++) record_iterator_deinit(&iterators[i]);
}

/* The leader epoch is left out, since the link corrects one that goes back. */
static bool are_batches_identical(const struct record_batch *a, const struct record_batch *b)
{
    return a->bytes.n == b->bytes.n &&
           memcmp(a->bytes.p + RECORD_BATCH_MAGIC_AT, b->bytes.p + RECORD_BATCH_MAGIC_AT, a->bytes.n - RECORD_BATCH_MAGIC_AT) == 0;
}

static void compare_batch_pair(struct comparison *c, const struct record_batch *ours, const struct record_batch *theirs)
{
    bool is_pair = ours && theirs && ours->base_offset < c->end, is_identical = is_pair && are_batches_identical(ours, theirs);
    if (is_pair && !is_identical && copy_match_batches(ours, theirs) != BATCHES_COMPACTED)
        note_difference(c, ours->base_offset, "the batches differ");
    if (is_identical && !needs_later_batches(c)) return;
    if (ours && (!theirs || theirs->count == 0)) take_lone_batch(c, ours);
    compare_records(c, (const struct record_batch *[]){ours, is_pair ? theirs : NULL});
    if (!is_pair) compare_records(c, (const struct record_batch *[]){NULL, theirs});
}

static void compare_logs(struct comparison *c, struct batch_reader *ours, struct batch_reader *theirs)
{
    bool has_ours = batch_reader_next(ours), has_theirs = batch_reader_next(theirs);
    while ((has_ours || has_theirs) && !ours->has_failed && !theirs->has_failed) {
        int64_t our_base = has_ours ? ours->batch.base_offset : INT64_MAX, their_base = has_theirs ? theirs->batch.base_offset : INT64_MAX;
        if (min_i64(our_base, their_base) >= c->end && !needs_later_batches(c)) break;
        compare_batch_pair(c, our_base <= their_base ? &ours->batch : NULL, their_base <= our_base ? &theirs->batch : NULL);
        if (c->differs_at >= 0) break;
        if (our_base <= their_base) has_ours = batch_reader_next(ours);
        if (their_base <= our_base) has_theirs = batch_reader_next(theirs);
    }
}

/* A cluster removes a committed tombstone only after the key's older values. So if `other` still has such a value, it has lost the
 * tombstone, has never had it, or has aborted it. The log is read again, because it may have been compacted during the comparison.
 * Returns false if that read fails. */
static bool check_lone_tombstones(struct comparison *c, const char *side, struct link_cluster *other, struct log_place place)
{
    struct batch_reader reader = {other, place, .end = place.offset, .skips_deleted = true};
    MAP_FOR_EACH (&c->lone, const struct lone_record, lone)
        if (lone->is_tombstone && lone->side == side) reader.end = max_i64(reader.end, lone->offset);
    while (c->differs_at < 0 && batch_reader_next(&reader)) {
        struct record_iterator iterator = {0};
        struct record record;
        if (reader.batch.count == 0 || record_batch_is_control(&reader.batch)) continue;
        enum err err = record_iterator_init(&iterator, &reader.batch, OPENED_BYTES_MAX);
        if (err) note_unopened_batch(c, &reader.batch, err);
        while (!err && record_iterator_next(&iterator, &record)) {
            const struct lone_record *lone =
                slice_is_null(record.key) || slice_is_null(record.value) ? NULL : map_get(&c->lone, record.key);
            if (lone && lone->is_tombstone && lone->side == side && record.offset >= c->start && record.offset < lone->offset)
                note_difference(c, lone->offset, side == ONLY_IN_COPY ? "only the copy deletes a key" : "only the source deletes a key");
        }
        record_iterator_deinit(&iterator);
    }
    batch_reader_deinit(&reader);
    return !reader.has_failed;
}

static void judge_lone_records(struct comparison *c)
{
    bool is_complete = c->differs_at < 0;
    MAP_FOR_EACH (&c->unended, const struct lone_record, lone) {
        if (is_complete) note_difference(c, lone->offset, "the copy has missed the end of the transaction");
        mem_free(map_remove(&c->unended, MAP_KEY(&lone->producer_id)));
    }
    MAP_FOR_EACH (&c->lone, const struct lone_record, lone) {
        if (is_complete && !lone->is_tombstone) note_difference(c, lone->offset, lone->side);
        forget_lone_record(c, slice_make(lone->key, lone->key_size));
    }
}

static int64_t shared_log_start(const struct compared_log *log)
{
    return max_i64(log->source_start, log->topic->rows[log->partition]->log_start);
}

static void take_new_starts(struct link_run *run, struct compared_log *log, int64_t ours, int64_t theirs)
{
    log->source_start = max_i64(log->source_start, min_i64(theirs, log->end));
    if (ours == 0) return;
    Skiff__LinkProgress *row = arena_calloc(run->arena, 1, sizeof *row);
    *row = *log->topic->rows[log->partition];
    row->log_start = min_i64(ours, log->end);
    if (row->log_start > row->whole_start) row->whole_bytes = 0; /* that size includes deleted records now */
    log->topic->rows[log->partition] = row;
}

static bool try_comparison(struct link_run *run, struct compared_log *log, bool needs_all, const char **difference)
{
    struct log_place place = {log->topic->name, log->partition, shared_log_start(log)};
    struct comparison c = {.start = place.offset, .end = log->end, .needs_all = needs_all, .differs_at = -1};
    struct batch_reader ours = {&run->own, place, .end = INT64_MAX}, theirs = {&run->source, place, .end = INT64_MAX};
    map_init(&c.lone, env_random64(client_env(run->client)));
    map_init(&c.unended, c.lone.seed);
    list_init(&c.in_txns);
    if (c.start < c.end) compare_logs(&c, &ours, &theirs);
    bool is_read = !ours.has_failed && !theirs.has_failed && check_lone_tombstones(&c, ONLY_IN_COPY, &run->source, place) &&
                   check_lone_tombstones(&c, ONLY_IN_SOURCE, &run->own, place);
    judge_lone_records(&c);
    map_deinit(&c.lone);
    map_deinit(&c.unended);
    batch_reader_deinit(&ours);
    batch_reader_deinit(&theirs);
    *difference = c.differs_at >= 0 ? ARENA_TEXT(run->arena, "%s at offset %lld", c.difference, (long long)c.differs_at) : NULL;
    take_new_starts(run, log, ours.new_start, theirs.new_start);
    return is_read;
}

bool link_compare(struct link_run *run, struct compared_log *log, bool needs_all, const char **difference)
{
    for (int64_t tried = shared_log_start(log); !try_comparison(run, log, needs_all, difference); tried = shared_log_start(log))
        if (shared_log_start(log) == tried) return false;
    return true;
}

int64_t link_unsure_end(const Skiff__LinkedTopic *linked, int32_t partition)
{
    return (size_t)partition < linked->n_partitions ? linked->partitions[partition]->unsure_end : 0;
}

/* If this fails, the mark stays, and the next command compares again. */
void link_clear_unsure_end(struct link_run *run, const struct linked_view *topic, int32_t partition, int64_t end)
{
    int64_t unsure_end = link_unsure_end(topic->linked, partition);
    if (unsure_end == 0 || end < unsure_end || topic->linked->has_ended || cli_has(run->command, "--dry-run")) return;
    Skiff__LinkChange *change = link_run_new_change(run, LINK_RESYNC);
    Skiff__LinkTopicChange *entry = link_change_add_topic(run->arena, change, topic->name, NULL);
    change->link = run->view.link;
    change->keeps_moments = true;
    entry->source_id = topic->linked->source_id;
    link_change_add_cut(run->arena, entry, partition, topic->rows[partition]->leader_epoch, 0);
    entry->partitions[0]->to->unsure_end = unsure_end;
    (void)link_cluster_change(&run->own, change);
}

struct verification {
    struct link_run *run;
    const struct topic_offsets *starts, *ends;
    struct link_expiry expiry; /* of the current topic; empty until it is needed */
    int64_t compared, uncopied, partitions;
    bool is_partial; /* the source has deleted a topic, or --config compacts what the source keeps */
};

/* Returns what is wrong, or NULL. */
static const char *verify_partition(struct verification *v, size_t t, int32_t i)
{
    struct link_run *run = v->run;
    const struct linked_view *topic = &run->view.topics[t];
    const Skiff__LinkProgress *row = topic->rows[i];
    if (v->ends[t].count == 0 && (topic->linked->has_ended || linked_view_is_deleted(topic))) {
        if (i == 0) link_print(run, "warning: topic %s is not compared, because the source no longer lists it", topic->name);
        v->is_partial = true;
        return NULL;
    }
    if (!row) return "could not check: it has no leader here; `skiff doctor` says why";
    int64_t end = row->high_watermark;
    if (linked_state(topic->linked, i) == LINK_OWN)
        end = (size_t)i < topic->linked->n_partitions ? topic->linked->partitions[i]->offset : 0;
    if (i >= v->ends[t].count) return end > 0 ? "the source lacks it" : NULL;
    if (v->ends[t].of[i] < end)
        return ARENA_TEXT(run->arena, "the source ends at offset %lld, the copy at %lld", (long long)v->ends[t].of[i], (long long)end);
    if (row->state == LINK_STUCK) return row->problem;
    struct compared_log log = {topic, i, v->starts[t].of[i], end};
    const char *difference = NULL;
    v->uncopied += v->ends[t].of[i] - end;
    bool may_lack = linked_view_may_lack_records(topic, i);
    bool is_meant_to = strstr(link_intended_retention(run, link_stored_retention(topic)).policy, "compact") != NULL;
    v->is_partial |= may_lack && is_meant_to;
    if (!link_compare(run, &log, may_lack && !is_meant_to, &difference))
        return ARENA_TEXT(run->arena, "could not check: %s", client_reason(run->client));
    if (difference) return difference;
    v->compared += max_i64(end - shared_log_start(&log), 0);
    if (row != topic->rows[i]) v->expiry = (struct link_expiry){0};
    row = topic->rows[i];
    link_clear_unsure_end(run, topic, i, end);
    /* After the link's end, this cluster's retention is its own affair. */
    if (topic->linked->has_ended || row->log_start <= log.source_start) return NULL;
    v->uncopied += row->log_start - log.source_start;
    if (!v->expiry.topic) v->expiry = (struct link_expiry){topic, .retention = link_intended_retention(run, link_stored_retention(topic))};
    if (link_has_expired(run, &v->expiry, i, INT64_MAX)) return NULL;
    if (v->expiry.doubt) return ARENA_TEXT(run->arena, "could not check: %s", v->expiry.doubt);
    return ARENA_TEXT(run->arena, "it lacks the source's oldest offsets, %lld to %lld, which retention or a request has deleted here",
                      (long long)log.source_start, (long long)row->log_start - 1);
}

/* New topics and partitions are lag, like new records. Returns whether the source has any. */
static bool verify_topic_list(struct link_run *run, struct link_lines *findings)
{
    bool is_behind = false;
    MAP_FOR_EACH (&run->source.view.by_name, const struct metadata_response_topics, source) {
        const char *name = arena_text(run->arena, source->name), *text = NULL;
        const struct linked_view *topic = link_view_find(&run->view, name);
        bool is_lag = topic ? topic->count < source->partitions_count : !source_topic(&run->own.view, source->name);
        if (!topic && link_selects(&run->selection, source->name) && link_wants_topic(run->view.link, source->name))
            text = ARENA_TEXT(run->arena, "the source's topic %s is not copied%s", name,
                              is_lag ? " yet" : ", because this cluster has a topic of that name");
        else if (!topic && is_lag && link_selects(&run->selection, source->name) && link_selects_topic(run->view.link, source->name))
            text = ARENA_TEXT(run->arena, "only the source has topic %s, and the link has ended, so it will not copy it", name);
        if (topic && !topic->linked->has_ended && topic->count != source->partitions_count)
            text = ARENA_TEXT(run->arena, "topic %s has %d partitions here and %d at the source", name, topic->count,
                              source->partitions_count);
        if (text && is_lag) link_print(run, "warning: %s", text);
        if (text && !is_lag) link_lines_add(findings, text);
        is_behind |= text && is_lag;
    }
    return is_behind;
}

bool link_verify(struct link_run *run)
{
    struct verification v = {.run = run};
    struct link_lines findings = {0};
    v.starts = link_run_load_source(run) ? link_run_offsets(run, &run->source, OFFSETS_EARLIEST) : NULL;
    v.ends = v.starts ? link_run_offsets(run, &run->source, OFFSETS_LATEST) : NULL;
    if (!v.ends) return false;
    struct progress *progress = progress_begin("comparing partitions");
    for (size_t t = 0; t < run->view.topic_count; t++)
        for (int32_t i = 0; i < run->view.topics[t].count; i++) {
            if (i == 0) v.expiry = (struct link_expiry){0};
            const char *wrong = verify_partition(&v, t, i);
            if (wrong) link_lines_add(&findings, ARENA_TEXT(run->arena, "%s-%d: %s", run->view.topics[t].name, i, wrong));
            progress_update(progress, ++v.partitions, 0);
        }
    progress_end(progress);
    bool is_behind = verify_topic_list(run, &findings) || v.uncopied > 0 || v.is_partial;
    if (findings.count > 0) return link_run_refuse(run, "the copy is not verified", &findings);
    link_print(run, "the copy %s: %lld offsets in %lld partitions; the source has %lld more",
               is_behind ? "matches the source as far as it goes" : "equals the source", (long long)v.compared, (long long)v.partitions,
               (long long)v.uncopied);
    return true;
}
