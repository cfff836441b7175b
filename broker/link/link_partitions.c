/* The linked partitions that this shard leads: where they fetch, and what they report to the controller. */
#include "broker/link/core/settings.h"
#include "broker/link/link_internal.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/codec_build.h"
#include "proto/private_api.h"

#define METADATA_AGE_US       5000000
#define METADATA_AGE_UNFIT_US 500000   /* while a partition cannot be fetched */
#define GONE_AFTER_US         3000000  /* a broker that starts may not know all topics yet */
#define OLD_EPOCH_AFTER_US    30000000 /* one that is cut off has old metadata until it is fenced */

static void drop_link_partition(struct link_topic *topic, int32_t index)
{
    struct link_partition *part = topic->partitions[index];
    if (!part) return;
    link_fetcher_leave(part);
    link_partition_cancel_read(part);
    mem_free(part);
    topic->partitions[index] = NULL;
}

void link_topic_drop_partitions(struct link_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) drop_link_partition(topic, i);
}

/* NULL: this shard has nothing to do for it. */
static struct link_partition *renew_link_partition(struct link_topic *topic, int32_t index, const struct image_partition *now)
{
    const struct links *links = topic->link->links;
    struct linked_leader leader = {links->options.replicas, {topic->id, index}, now->leader_epoch};
    enum link_state state = linked_state(topic->linked, index);
    struct linked_log log;
    if (state == LINK_CUTTING) replica_manager_go_on_cutting(leader.manager, leader.target);
    bool is_led = state != LINK_OWN && now->leader == links->node_id && linked_log_describe(&leader, &log);
    struct link_partition *part = topic->partitions[index];
    if (is_led && part && part->state == state && part->leader.leader_epoch == leader.leader_epoch) return part;
    drop_link_partition(topic, index);
    if (!is_led) return NULL;
    part = topic->partitions[index] = mem_alloc(sizeof *part);
    *part = (struct link_partition){.topic = topic, .leader = leader, .state = state, .confirmed_us = -1};
    part->created_us = part->appended_us = env_now_us(links->env);
    part->copy = (struct copy){.end = log.end,
                               .last_epoch = log.last_epoch,
                               .leader_epoch = leader.leader_epoch,
                               .source_end = -1,
                               .complete_us = -1,
                               .outgrown_by = -1};
    return part;
}

/* ---- where to fetch ---- */

static bool is_suspect_for(struct link_partition *part, int64_t duration_us)
{
    int64_t requested_us = part->topic->link->source.requested_us;
    if (!part->suspect_since_us) part->suspect_since_us = requested_us;
    return requested_us - part->suspect_since_us >= duration_us;
}

/* Returns whether the source's metadata lets the partition fetch. */
static bool fits_source(struct link_partition *part, const struct metadata_response_topics *topic,
                        const struct metadata_response_partitions *source)
{
    const struct source_metadata *metadata = &part->topic->link->source;
    part->passing_fault = metadata->is_other_cluster ? LINK_OTHER_CLUSTER : LINK_NO_FAULT;
    if (topic && !linked_has_source(part->topic->linked, topic->topic_id)) part->passing_fault = LINK_TOPIC_REPLACED;
    if (part->passing_fault || !metadata->view.metadata) return false;
    if (topic && !source && part->copy.end == 0) { /* the topic has fewer partitions there */
        part->copy.source_end = 0;
        part->confirmed_us = part->copy.caught_up_us = part->copy.complete_us = metadata->requested_us;
        part->problem = NULL;
    } else if (!source) {
        bool is_gone = topic || map_get(&metadata->deleted, slice_str(part->topic->name));
        part->problem = is_gone ? "the source does not list it" : "the source does not show it: the link's login needs Read on the topic";
        if (is_suspect_for(part, GONE_AFTER_US) && is_gone) part->passing_fault = LINK_TOPIC_GONE;
    } else if (!source_broker(&metadata->view, source->leader_id)) {
        part->problem = "it has no leader at the source";
    } else if (source->leader_epoch >= 0 && source->leader_epoch < part->copy.last_epoch) {
        part->problem = "its leader epoch at the source has gone back";
        return is_suspect_for(part, OLD_EPOCH_AFTER_US);
    } else {
        part->suspect_since_us = 0;
        return copy_allows_epoch(&part->copy, source->leader_epoch);
    }
    return false;
}

static void place_link_partition(struct link_partition *part, const struct metadata_response_topics *topic)
{
    struct link *link = part->topic->link;
    const struct metadata_response_partitions *source = source_partition(topic, part->leader.target.partition);
    if (copy_is_in_gap(&part->copy)) {
        link_fetcher_leave(part);
        link_partition_fill_gap(part);
    }
    if (!copy_is_halted(&part->copy) && !copy_is_in_gap(&part->copy) && fits_source(part, topic, source))
        link_fetcher_join(part, topic, source);
    else
        link_fetcher_leave(part);
    (void)source_metadata_is_since(&link->source, link_now_us(link) - (part->fetcher ? METADATA_AGE_US : METADATA_AGE_UNFIT_US));
}

/* ---- reports ---- */

static Skiff__LinkedPartition *new_link_state(struct arena *arena, enum link_state state, int64_t offset)
{
    Skiff__LinkedPartition *to = PB_NEW(arena, linked_partition);
    to->state = state;
    to->offset = offset;
    return to;
}

static Skiff__LinkedPartition *report_stuck(const struct link_partition *part, struct arena *arena)
{
    struct link *link = part->topic->link;
    const struct copy *copy = &part->copy;
    Skiff__LinkedPartition *to = new_link_state(arena, LINK_STUCK, copy->end);
    to->fault = copy->fault;
    to->source_offset = copy->fault_offset;
    log_line_limited(env_logger(link->links->env), &link->log_limit, link_now_us(link), "stuck partitions", "link",
                     "%s: %s-%d is stuck: %s", link->options->name, part->topic->name, part->leader.target.partition,
                     link_fault_text(arena, link->options->name, part->topic->name, copy->fault, copy->end, copy->fault_offset));
    return to;
}

/* X-GAP. The batches in a gap have an epoch of the source, so a replica with other batches there could not tell that it diverges. The gap
 * therefore waits until each replica is known to have no more than the leader. NULL: it waits, or the partition is stuck. */
static Skiff__LinkedPartition *report_gap(struct link_partition *part, struct arena *arena)
{
    struct linked_log log;
    if (!linked_log_describe(&part->leader, &log)) return NULL;
    copy_check_gap_room(&part->copy, log.open_transactions);
    if (part->copy.fault || linked_log_unmatched_broker(&part->leader) != NO_BROKER) return NULL;
    Skiff__LinkedPartition *to = new_link_state(arena, LINK_COPYING, 0);
    to->gap_start = part->copy.end;
    to->gap_end = part->copy.wanted_gap_end;
    return to;
}

static Skiff__LinkedPartition *report_unsure_end(const struct link_partition *part, struct arena *arena)
{
    struct link *link = part->topic->link;
    Skiff__LinkedPartition *to = new_link_state(arena, LINK_COPYING, 0);
    to->unsure_end = part->copy.wanted_unsure_end;
    const char *doubt = !part->copy.doubts_history
                            ? "was behind for longer than delete.retention.ms, so it may keep keys that the source has deleted"
                            : "ends with a batch that the source has compacted. If the source was restored meanwhile, they may differ";
    log_line_limited(env_logger(link->links->env), &link->log_limit, link_now_us(link), "partitions that may have missed tombstones",
                     "link", "%s: %s-%d %s below offset %lld. Copying goes on. `skiff link verify %s --topic %s` compares the keys",
                     link->options->name, part->topic->name, part->leader.target.partition, doubt, (long long)to->unsure_end,
                     link->options->name, part->topic->name);
    return to;
}

/* NULL: there is nothing to report. */
static Skiff__LinkPartitionChange *report_link_partition(struct link_partition *part, struct arena *arena)
{
    Skiff__LinkedPartition *to = NULL;
    if (part->state == LINK_ENDING && linked_log_end(&part->leader, &part->ending))
        to = new_link_state(arena, LINK_OWN, part->ending.copied_end);
    if (peer_call_is_pending(&part->topic->link->report)) return NULL;
    if (part->state == LINK_CUTTING && linked_log_awaited_broker(&part->leader) == NO_BROKER) to = new_link_state(arena, LINK_COPYING, 0);
    if (part->confirmed_us >= 0 && part->copy.last_epoch < 0 && part->copy.source_end == part->copy.end &&
        link_partition_empty_at(part) < 0) {
        to = new_link_state(arena, LINK_COPYING, part->copy.end);
        to->was_empty = true;
    }
    if (part->copy.wanted_unsure_end > 0) to = report_unsure_end(part, arena);
    if (part->copy.wanted_gap_end > 0) to = report_gap(part, arena);
    if (part->copy.fault) to = report_stuck(part, arena);
    if (!to && part->copy.outgrown_by < 0) return NULL;
    Skiff__LinkPartitionChange *change = PB_NEW(arena, link_partition_change);
    change->index = part->leader.target.partition;
    change->leader_epoch = part->leader.leader_epoch;
    change->to = to;
    change->source_epoch = part->copy.outgrown_by;
    change->producer_id_max = part->ending.producer_id_max;
    return change;
}

/* Reports are repeated until the metadata shows their effect. */
static void ignore_report_response(struct peer_call *, const void *, int64_t) {}

static void send_link_report(struct link *link, Skiff__LinkChange *change, struct arena *arena)
{
    change->action = LINK_REPORT;
    change->name = link->options->name;
    struct update_features_request request = {.timeout_ms = LINK_OWN_CALL_MS, .skiff_link = pb_pack_in(arena, &change->base)};
    link->report = (struct peer_call){.api_key = PRIVATE_API_CHANGE_LINK, .timeout_ms = LINK_OWN_CALL_MS, .done = ignore_report_response};
    if (peer_send(link->links->peers, &link->report, link->links->node_id, &request))
        env_mark(link->links->env, "a link reported partitions");
}

/* ---- all of them ---- */

/* Returns how many partitions fetch. */
static int64_t tend_link_topic(struct link_topic *topic, Skiff__LinkChange *report, struct arena *arena)
{
    const struct image_topic *own = image_topic_by_id(topic->link->links->options.image, topic->id);
    const struct metadata_response_topics *source = source_topic(&topic->link->source.view, slice_str(topic->name));
    Skiff__LinkTopicChange *change = PB_NEW(arena, link_topic_change);
    int64_t fetching = 0, delete_retention_ms = 0;
    if (!str_parse_i64(slice_str(link_source_setting(topic->linked, "delete.retention.ms")), &delete_retention_ms))
        delete_retention_ms = INT64_MAX;
    if (own->partition_count > topic->partition_count)
        topic->partitions = mem_realloc(topic->partitions, (size_t)own->partition_count, sizeof(void *));
    while (topic->partition_count < own->partition_count) topic->partitions[topic->partition_count++] = NULL;
    for (int32_t i = 0; i < own->partition_count; i++) {
        struct link_partition *part = renew_link_partition(topic, i, &own->partitions[i]);
        if (!part) continue;
        part->source_delete_retention_ms = delete_retention_ms;
        copy_take_stored(&part->copy, link_partition_stored(part));
        if (!part->has_read_last && part->state != LINK_ENDING) (void)link_partition_prepare(part);
        if (part->state == LINK_COPYING && topic->link->note) place_link_partition(part, source);
        fetching += part->fetcher != NULL;
        Skiff__LinkPartitionChange *reported = report_link_partition(part, arena);
        if (reported) PB_ADD(arena, change, partitions, reported);
    }
    change->name = topic->name;
    change->topic_id = pb_uuid_data(&topic->id);
    if (change->n_partitions > 0) PB_ADD(arena, report, topics, change);
    return fetching;
}

void link_tend_partitions(struct link *link)
{
    Skiff__LinkChange report;
    skiff__link_change__init(&report);
    int64_t fetching = 0, all = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    MAP_FOR_EACH (&link->topics, struct link_topic, topic) {
        fetching += tend_link_topic(topic, &report, &arena);
        if (!topic->linked->has_ended && !topic->linked->is_paused) all += topic->partition_count;
    }
    if (fetching > 0 && all > 0) link->throttle.rate = (double)link->options->rate * (double)fetching / (double)all;
    if (report.n_topics > 0) send_link_report(link, &report, &arena);
}
