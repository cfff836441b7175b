/* The invariants of sites.h. */
#include "common/checked.h"
#include "common/str.h"
#include "tests/sim/features/link/sites.h"

#include <stdlib.h>

#define NAME_BYTES 64

/* ---- reading ---- */

static struct site_records *read_site_replica(struct sites *s, struct site *site, const struct site_node *node, const char *topic,
                                              int32_t partition)
{
    struct site_records *records = NULL;
    SITES_AWAIT(s, "N-STUCK", (records = site_try_read(site, node, topic, partition)));
    return records;
}

struct site_records *sites_read(struct sites *s, struct site *site, const char *topic, int32_t partition)
{
    return read_site_replica(s, site, NULL, topic, partition);
}

static int64_t await_offset(struct sites *s, struct site *site, const char *topic, int32_t partition, int64_t timestamp)
{
    int64_t offset = -1;
    SITES_AWAIT(s, "N-STUCK", site_try_offset(site, topic, partition, timestamp, &offset));
    return offset;
}

static int64_t await_group_offset(struct sites *s, struct site *site, struct slice group, const char *topic, int32_t partition)
{
    int64_t offset = -1;
    SITES_AWAIT(s, "N-STUCK", site_try_group_offset(site, group, topic, partition, &offset));
    return offset;
}

static const char *topic_of_group(const char *group) { return strcmp(group, READER) == 0 ? TOPIC_PURGED : TOPIC_IN; }

int64_t sites_group_offset(struct sites *s, struct site *site, const char *group)
{
    return await_group_offset(s, site, slice_str(group), topic_of_group(group), 0);
}

/* The metadata changes while a check runs the simulation, so this is a copy. */
struct source_partitions {
    struct source_partition {
        char topic[NAME_BYTES];
        int32_t index;
        bool is_compacted;
    } all[2 * WORKLOAD_PARTITIONS_MAX];
    size_t count;
};
/* NOLINTNEXTLINE(bugprone-macro-parentheses): the first argument is declared */
#define SOURCE_EACH(part, list) for (const struct source_partition *part = (list).all; (part) < (list).all + (list).count; (part)++)

static struct source_partitions list_source_partitions(const struct sites *s, bool has_scratch)
{
    struct source_partitions list = {0};
    const struct image_topic *topic = NULL;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const Skiff__Link *link = link_find(site_image(s->standby), "link", &arena);
    CHECK(link);
    for (uint32_t at = 0; (topic = image_next_topic(site_image(s->active), &at));) {
        const char *policy = image_configs_get(&topic->configs, "cleanup.policy");
        if (link_is_internal_topic(slice_str(topic->name)) || !link_patterns_match(link->topics, link->n_topics, slice_str(topic->name)))
            continue;
        for (int32_t i = 0; i < topic->partition_count && (has_scratch || strcmp(topic->name, TOPIC_SCRATCH) != 0); i++) {
            CHECK(list.count < sizeof list.all / sizeof *list.all);
            struct source_partition *part = &list.all[list.count++];
            (void)snprintf(part->topic, sizeof part->topic, "%s", topic->name);
            part->index = i;
            part->is_compacted = (policy && strstr(policy, "compact")) || strcmp(topic->name, TOPIC_LEDGER) == 0;
        }
    }
    arena_deinit(&arena);
    return list;
}

static bool is_partition_level(const struct sites *s, const struct source_partition *part)
{
    struct replica_info source = site_replica(site_leader(s->active, part->topic, part->index), part->topic, part->index);
    const struct image_topic *topic = site_topic(s->standby, part->topic);
    if (source.role != PARTITION_LEADER || !topic || part->index >= topic->partition_count) return false;
    struct node_ids replicas = image_replicas(&topic->partitions[part->index]);
    for (size_t i = 0; i < replicas.count; i++) {
        struct replica_info copy = site_replica(&s->standby->nodes[replicas.ids[i]], part->topic, part->index);
        if ((size_t)copy.isr_count < replicas.count || copy.log_end != source.log_end || copy.last_stable_offset != source.log_end)
            return false;
    }
    return site_link_state(s->standby, part->topic, part->index).state == LINK_COPYING;
}

bool sites_are_level(const struct sites *s)
{
    const struct source_partitions list = list_source_partitions(s, false);
    SOURCE_EACH(part, list)
    if (!is_partition_level(s, part)) return false;
    return true;
}

/* ---- the copy ---- */

static void check_replica_of_copy(struct sites *s, const struct site_node *node, const struct source_partition *part,
                                  const struct site_records *source)
{
    struct site_records *copy = read_site_replica(s, s->standby, node, part->topic, part->index);
    int64_t offset = site_find_difference(source, copy, part->is_compacted);
    if (copy->epoch >= site_replica(node, part->topic, part->index).leader_epoch)
        sites_fail(s, "X-EPOCH", "%s-%d on %s has a batch of epoch %d", part->topic, part->index, node->host.name, copy->epoch);
    if (offset >= 0)
        sites_fail(s, "X-COPY", "%s-%d on %s differs at offset %lld", part->topic, part->index, node->host.name, (long long)offset);
    /* A former source, or the copy of a source that was restored, has followed purges that the present source has not seen. */
    bool may_begin_later = strcmp(part->topic, TOPIC_EVENTS) == 0 || (strcmp(part->topic, TOPIC_PURGED) == 0 && s->start_count > 1);
    int64_t deleted_here = strcmp(part->topic, TOPIC_IN) == 0 && part->index == 0 ? s->standby->deleted_input : 0;
    if (copy->start > max_i64(source->start, deleted_here) && !may_begin_later)
        sites_fail(s, "X-COPY", "%s-%d on %s lacks the offsets below %lld", part->topic, part->index, node->host.name,
                   (long long)copy->start);
    mem_free(copy);
}

void sites_check_copy(struct sites *s)
{
    const struct source_partitions list = list_source_partitions(s, false);
    SOURCE_EACH(part, list)
    {
        struct site_records *source = sites_read(s, s->active, part->topic, part->index);
        SITE_EACH(node, s->standby)
        if (site_replica(node, part->topic, part->index).log_end >= 0) check_replica_of_copy(s, node, part, source);
        mem_free(source);
    }
}

void sites_check_acked(struct sites *s, bool may_lack_tail)
{
    for (int32_t i = 0; i < SITE_INPUTS; i++) {
        struct site_records *copy = sites_read(s, s->standby, TOPIC_IN, i);
        int64_t end = may_lack_tail ? site_link_state(s->standby, TOPIC_IN, i).offset : INT64_MAX;
        for (int64_t offset = 0; offset < SITE_OFFSETS_MAX; offset++) {
            int64_t serial = offset < copy->end ? copy->at[offset].serial : 0;
            if (offset >= end && serial) sites_fail(s, "X-COPY", "in-%d has a record behind the link's end", i);
            if (offset < end && s->acked[i][offset] && s->acked[i][offset] != serial)
                sites_fail(s, may_lack_tail ? "X-COPY" : "X-PROMOTE", "in-%d lacks the record that was acknowledged at offset %lld", i,
                           (long long)offset);
        }
        mem_free(copy);
    }
}

void sites_check_unchanged(struct sites *s, const char *topic, const struct site_records *records)
{
    struct site_records *now = sites_read(s, s->standby, topic, 0);
    for (int64_t offset = records->start; offset < records->end; offset++)
        if (offset < now->start || offset >= now->end || now->at[offset].batch != records->at[offset].batch)
            sites_fail(s, "X-KEEP", "the copy of %s-0 has changed at offset %lld", topic, (long long)offset);
    mem_free(now);
}

struct value_search {
    char text[32];
    bool is_found;
};

static void search_site_file(void *context, const char *path, struct slice bytes)
{
    struct value_search *search = context;
    if (!search->is_found && str_ends_with(path, ".log") && strstr(path, "/in-") && bytes.n > 0)
        search->is_found = memmem(bytes.p, bytes.n, search->text, strlen(search->text)) != NULL;
}

void sites_check_kept(const struct sites *s, const struct site_records *records)
{
    for (int64_t offset = records->start; offset < records->end; offset++) {
        struct value_search search = {.is_found = !records->at[offset].serial};
        (void)site_value(records->at[offset].serial, search.text);
        SITE_EACH(node, s->standby)
        if (!search.is_found) sim_disk_each_file(node->host.node, search_site_file, &search);
        if (!search.is_found) sites_fail(s, "X-KEEP", "the record that was at offset %lld is on no disk", (long long)offset);
    }
}

/* ---- group offsets ---- */

/* The pipeline's offset at the standby; -1 if it counts nothing as done that the copy has. */
static int64_t done_input(struct sites *s)
{
    int64_t done = sites_group_offset(s, s->standby, PIPELINE);
    return done > 0 && done > await_offset(s, s->standby, TOPIC_IN, 0, LIST_OFFSETS_EARLIEST) ? done : -1;
}

static void check_output_of(struct sites *s, int64_t done, const char *id)
{
    for (int32_t i = 0; done > 0 && i < 2; i++) {
        struct site_records *output = site_topic(s->standby, TOPIC_OUT) ? sites_read(s, s->standby, TOPIC_OUT, i) : NULL;
        bool is_found = false;
        for (int64_t offset = 0; output && offset < output->end; offset++)
            is_found |= output->at[offset].is_committed && output->at[offset].serial % SERIALS_PER_START >= done;
        if (!is_found) sites_fail(s, id, "the group is at %lld, but out-%d lacks that output", (long long)done, i);
        mem_free(output);
    }
}

/* A topic is named before the offsets pass it, and its name goes only when it has caught up. */
void sites_check_offsets(struct sites *s)
{
    struct arena arena;
    int64_t done = done_input(s);
    arena_init(&arena, SIZE_MAX);
    const Skiff__LinkAhead *ahead = link_ahead_read(site_image(s->standby), "link", &arena);
    bool is_known = link_patterns_match(ahead->topics, ahead->n_topics, SLICE_LITERAL(TOPIC_OUT));
    arena_deinit(&arena);
    if (!is_known) check_output_of(s, done, "X-OFFSETS");
}

void sites_check_failover(struct sites *s)
{
    static const char *const groups[] = {PIPELINE, READER};
    check_output_of(s, done_input(s), "X-FAILOVER");
    for (int g = 0; g < 2; g++) {
        const char *topic = topic_of_group(groups[g]);
        int64_t ours = sites_group_offset(s, s->standby, groups[g]);
        if (ours < 0) continue;
        struct site_records *copy = sites_read(s, s->standby, topic, 0);
        if (ours < copy->start || ours > copy->end)
            sites_fail(s, "X-FAILOVER", "group %s is at %lld, which is out of range", groups[g], (long long)ours);
        int64_t theirs = s->has_two_histories ? ours : sites_group_offset(s, s->active, groups[g]);
        for (int64_t offset = max_i64(theirs, copy->start); offset < ours; offset++)
            if (copy->at[offset].exists) sites_fail(s, "X-FAILOVER", "group %s skips offset %lld", groups[g], (long long)offset);
        mem_free(copy);
    }
}

/* An earlier failover has set the pipeline back, so only its outputs since its last start tell. */
void sites_check_exact(struct sites *s)
{
    int64_t done = sites_group_offset(s, s->standby, PIPELINE), start = await_offset(s, s->standby, TOPIC_IN, 0, LIST_OFFSETS_EARLIEST);
    for (int32_t i = 0; i < 2; i++) {
        struct site_records *output = sites_read(s, s->standby, TOPIC_OUT, i);
        int64_t last = 0;
        for (int64_t offset = 0; offset < output->end; offset++)
            if (output->at[offset].is_committed) last = output->at[offset].serial;
        /* If the source had deleted all its input at that moment, the cut leaves a new log that begins at 0. */
        bool is_emptied =
            start == 0 && last % SERIALS_PER_START <= s->active->deleted_input && site_link_state(s->standby, TOPIC_IN, 0).offset == 0;
        if (last / SERIALS_PER_START == s->start_count && (is_emptied ? 0 : max_i64(last % SERIALS_PER_START, start)) != done)
            sites_fail(s, "X-EXACT", "the group is at %lld, and out-%d has the output up to %lld", (long long)done, i,
                       (long long)last % SERIALS_PER_START);
        mem_free(output);
    }
}

/* ---- verdicts ---- */

/* The text after `"name":` in this object, which has no object inside. */
static const char *member_of(const char *object, const char *name)
{
    char key[NAME_BYTES];
    const char *found = strstr(object, (snprintf(key, sizeof key, "\"%s\":", name), key));
    CHECK(found && found < strchr(object, '}'));
    return found + strlen(key);
}

static const char *text_of(const char *object, const char *name, char text[static NAME_BYTES])
{
    const char *value = member_of(object, name) + 1;
    (void)snprintf(text, NAME_BYTES, "%.*s", (int)strcspn(value, "\""), value);
    return text;
}

/* -1 for null. */
static int64_t number_of(const char *object, const char *name)
{
    return *member_of(object, name) == 'n' ? -1 : strtoll(member_of(object, name), NULL, 10);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): `object` is declared */
#define OBJECT_EACH(object, array)                                                                                                         \
    for (const char *object = (array) + 1; *(object) == '{'; (object) += strcspn(object, "}") + 1, (object) += *(object) == ',')
/* NOLINTEND(bugprone-macro-parentheses) */

static const char *array_of(const struct sites *s, const char *said, const char *key)
{
    const char *found = strstr(said, key);
    if (!found) sites_fail(s, "X-VERDICT", "the dry run has no %s", key);
    return found + strlen(key);
}

void sites_check_verdict(struct sites *s, const char *said)
{
    char group[NAME_BYTES], topic[NAME_BYTES];
    OBJECT_EACH(entry, array_of(s, said, "\"offsets\":"))
    {
        int32_t partition = (int32_t)number_of(entry, "partition");
        int64_t offset =
            await_group_offset(s, s->standby, slice_str(text_of(entry, "group", group)), text_of(entry, "topic", topic), partition);
        if (offset != number_of(entry, "after"))
            sites_fail(s, "X-VERDICT", "group %s is at %lld in %s-%d, not at %lld", group, (long long)offset, topic, partition,
                       (long long)number_of(entry, "after"));
    }
    OBJECT_EACH(entry, array_of(s, said, "\"partitions\":"))
    {
        int32_t partition = (int32_t)number_of(entry, "partition");
        int64_t end = site_link_state(s->standby, text_of(entry, "topic", topic), partition).offset;
        /* Retention goes on after a dry run. A log that then has no record below its cut begins again at 0. */
        bool has_expired = end == 0 && strcmp(topic, TOPIC_EVENTS) == 0 && strstr(said, TOPIC_EVENTS "-0: each replica sets");
        if (number_of(entry, "end") >= 0 && end != number_of(entry, "end") && !has_expired)
            sites_fail(s, "X-VERDICT", "the copy of %s-%d ends at %lld, not at %lld", topic, partition, (long long)end,
                       (long long)number_of(entry, "end"));
    }
    s->counts.dry_runs++;
}

/* ---- promotions ---- */

static bool has_accepted_loss(const struct sites *s, struct slice topic)
{
    char word[NAME_BYTES + 2];
    (void)snprintf(word, sizeof word, " %.*s ", SLICE_ARG(topic));
    return strstr(s->losses, word) != NULL;
}

/* The records that a retention lets expire are not owed, if no group waits for them. */
static void check_promoted_partition(struct sites *s, const struct source_partition *part)
{
    const struct image_topic *topic = site_topic(s->standby, part->topic), *theirs = site_topic(s->active, part->topic);
    if (!topic || !theirs || topic->partition_count != theirs->partition_count)
        sites_fail(s, "X-PROMOTE", "topic %s is missing, or has other partitions", part->topic);
    const char *retention = image_configs_get(&theirs->configs, "retention.ms");
    bool expires = retention && strcmp(retention, "-1") != 0;
    struct site_records *copy = sites_read(s, s->standby, part->topic, part->index),
                        *source = sites_read(s, s->active, part->topic, part->index);
    int64_t offset = site_find_difference(source, copy, part->is_compacted);
    for (int64_t i = source->start; !expires && i < min_i64(copy->start, source->end); i++)
        if (source->at[i].exists) offset = i;
    if (offset >= 0) sites_fail(s, "X-PROMOTE", "%s-%d differs at offset %lld", part->topic, part->index, (long long)offset);
    int64_t end = await_offset(s, s->standby, part->topic, part->index, LIST_OFFSETS_LATEST);
    /* The registry appends at the offset that it expects, so its topic shows the batch that ends a link. */
    if (end > source->end && strcmp(part->topic, "_schemas") != 0)
        sites_fail(s, "X-PROMOTE", "consumers see %s-%d end at %lld, after the source", part->topic, part->index, (long long)end);
    mem_free(source);
    mem_free(copy);
}

static void check_promoted_group(struct sites *s, const char *group, const struct source_partitions *list)
{
    SOURCE_EACH(part, *list)
    {
        if (has_accepted_loss(s, slice_str(part->topic))) continue;
        int64_t ours = await_group_offset(s, s->standby, slice_str(group), part->topic, part->index);
        int64_t theirs = await_group_offset(s, s->active, slice_str(group), part->topic, part->index);
        if (theirs >= 0 && ours != theirs)
            sites_fail(s, "X-PROMOTE", "group %s is at %lld in %s-%d, not at %lld", group, (long long)ours, part->topic, part->index,
                       (long long)theirs);
    }
}

void sites_check_promoted(struct sites *s)
{
    const struct source_partitions list = list_source_partitions(s, true);
    struct arena arena;
    SOURCE_EACH(part, list)
    if (!has_accepted_loss(s, slice_str(part->topic))) check_promoted_partition(s, part);
    arena_init(&arena, SIZE_MAX);
    SITE_EACH(node, s->active)
    {
        const struct list_groups_response *response = site_request(s->active, node, API_LIST_GROUPS, 4, &(struct list_groups_request){0});
        size_t count = 0;
        const char **groups = arena_calloc(&arena, response ? (size_t)response->groups_count : 0, sizeof *groups);
        for (int32_t i = 0; response && i < response->groups_count; i++)
            if (!slice_equal_str(response->groups[i].protocol_type, "share"))
                groups[count++] = arena_text(&arena, response->groups[i].group_id);
        for (size_t i = 0; i < count; i++) check_promoted_group(s, groups[i], &list);
    }
    arena_deinit(&arena);
}

void sites_note_losses(struct sites *s)
{
    char topic[NAME_BYTES];
    for (const char *loss = s->output; (loss = strstr(loss, "\"is_loss\":true")); loss++) {
        size_t used = strlen(s->losses);
        if (*member_of(loss, "topic") == '"' && !has_accepted_loss(s, slice_str(text_of(loss, "topic", topic))))
            (void)snprintf(s->losses + used, sizeof s->losses - used, " %s ", topic);
    }
}
