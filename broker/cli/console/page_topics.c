/* GET /topics and /topics/NAME. Row i of the rows here is about partition i of the partitions that they were made from. */
#include "broker/cli/console/page_internal.h"
#include "common/checked.h"

static struct group_rows measure_page_partitions(struct page_job *job, const struct view_partition *partitions, size_t count)
{
    struct group_rows rows = {.arena = job->arena};
    for (size_t i = 0; i < count; i++) group_rows_add(&rows, partitions[i].topic, partitions[i].index)->leader = partitions[i].leader;
    group_measure_logs(job->client, &rows);
    return rows;
}

/* A partition also counts as offline if its leader does not answer, as when no controller is there to replace it. */
static void put_topic_summary(struct json *json, struct topic_span topic, const struct group_row *rows)
{
    const struct view_partition *partitions = topic.at;
    int64_t records = 0, written = 0, offline = 0;
    for (int32_t i = 0; i < topic.count; i++) {
        records = saturating_add_i64(records, rows[i].end - rows[i].start);
        written = saturating_add_i64(written, rows[i].end);
        offline += rows[i].end == ROW_UNKNOWN;
    }
    json_put_text(json, "name", partitions->topic);
    json_put_flag(json, "internal", partitions->is_internal);
    json_put_number(json, "partition_count", topic.count);
    json_put_number(json, "replication_factor", topic.factor);
    json_put_number(json, "min_insync_replicas", partitions->min_isr);
    json_put_known(json, "records", offline ? ROW_UNKNOWN : records);
    json_put_known(json, "records_written", offline ? ROW_UNKNOWN : written);
    json_put_known(json, "bytes", topic.bytes);
    json_put_number(json, "offline_partitions", offline);
    json_put_number(json, "under_replicated_partitions", topic.under_replicated);
}

void page_topics(struct page_job *job)
{
    struct json *json = &job->json;
    struct cluster_view view;
    size_t at = 0;
    if (!page_load_view(job, &view)) return;
    struct group_rows rows = measure_page_partitions(job, view.partitions, view.partition_count);
    json_begin_object(json, NULL);
    json_begin_array(json, "topics");
    for (size_t end = 0; at < rows.count && page_has_room(); at = end) {
        end = group_rows_topic_end(&rows, at);
        json_begin_object(json, NULL);
        put_topic_summary(json, view_topic_at(&view, at), &rows.at[at]);
        json_end(json);
    }
    json_end(json);
    json_put_flag(json, "complete", at == rows.count);
    json_end(json);
}

static void put_page_partition(struct json *json, const struct cluster_view *view, const struct view_partition *partition,
                               const struct group_row *row)
{
    json_begin_object(json, NULL);
    json_put_number(json, "partition", partition->index);
    json_put_known(json, "leader", partition->leader);
    json_put_ids(json, "replicas", partition->replicas.ids, partition->replicas.count);
    json_put_ids(json, "in_sync", partition->isr.ids, partition->isr.count);
    json_put_known(json, "start_offset", row->start);
    json_put_known(json, "end_offset", row->end);
    json_put_known(json, "bytes", view_partition_bytes(view, partition));
    json_end(json);
}

void page_topic(struct page_job *job)
{
    struct json *json = &job->json;
    struct slice name = page_parameter(job, "name");
    struct cluster_view view;
    size_t first = 0, count = 0, at = 0;
    if (!page_load_view(job, &view)) return;
    while (first < view.partition_count && !slice_equal(view.partitions[first].topic, name)) first++;
    while (first + count < view.partition_count && slice_equal(view.partitions[first + count].topic, name)) count++;
    if (count == 0) {
        page_lacks_topic(job, name);
        return;
    }
    struct group_rows rows = measure_page_partitions(job, &view.partitions[first], count);
    json_begin_object(json, NULL);
    put_topic_summary(json, view_topic_at(&view, first), rows.at);
    json_put_text(json, "records_access", slice_str(page_access_name(job->order.access)));
    json_begin_array(json, "partitions");
    for (; at < count && page_has_room(); at++) put_page_partition(json, &view, &view.partitions[first + at], &rows.at[at]);
    json_end(json);
    json_put_flag(json, "complete", at == count);
    json_end(json);
}
