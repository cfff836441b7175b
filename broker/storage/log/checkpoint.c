#include "broker/storage/log/checkpoint.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/str.h"

#include <stdio.h>

bool checkpoint_next_line(struct slice *text, struct slice *line)
{
    const uint8_t *end = text->n ? memchr(text->p, '\n', text->n) : NULL;
    if (!end) return false;
    *line = slice_make(text->p, (size_t)(end - text->p));
    *text = slice_make(end + 1, text->n - line->n - 1);
    return true;
}

bool checkpoint_parse_head(struct slice *text, int64_t *count)
{
    struct slice line = SLICE_NULL;
    int64_t version = -1;
    if (!checkpoint_next_line(text, &line) || !str_parse_i64(line, &version) || version != 0) return false;
    return checkpoint_next_line(text, &line) && str_parse_i64(line, count) && *count >= 0;
}

/* Without printf, which took half of the time of a checkpoint. */
void checkpoint_write_number(struct writer *w, int64_t value)
{
    char text[20];
    size_t at = sizeof text;
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do {
        text[--at] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (value < 0) text[--at] = '-';
    writer_bytes(w, slice_make(text + at, sizeof text - at));
}

void checkpoint_write_head(struct writer *w, size_t count)
{
    writer_bytes(w, SLICE_LITERAL("0\n"));
    checkpoint_write_number(w, (int64_t)count);
    writer_u8(w, '\n');
}

void offset_checkpoint_write_entry(struct writer *w, struct slice topic, int32_t partition, int64_t offset)
{
    writer_bytes(w, topic);
    writer_u8(w, ' ');
    checkpoint_write_number(w, partition);
    writer_u8(w, ' ');
    checkpoint_write_number(w, offset);
    writer_u8(w, '\n');
}

bool offset_checkpoint_parse(struct slice text, void (*each)(void *context, struct slice topic, int32_t partition, int64_t offset),
                             void *context)
{
    int64_t count = 0;
    if (!checkpoint_parse_head(&text, &count)) return false;
    for (; count > 0; count--) {
        struct slice line = SLICE_NULL, topic = SLICE_NULL, number = SLICE_NULL;
        int64_t partition = 0, offset = 0;
        int32_t narrow = 0;
        if (!checkpoint_next_line(&text, &line) || !str_split(&line, ' ', &topic) || topic.n == 0) return false;
        if (!str_split(&line, ' ', &number) || !str_parse_i64(number, &partition)) return false;
        if (!checked_narrow_i32(partition, &narrow) || narrow < 0) return false;
        if (slice_is_null(line) || !str_parse_i64(line, &offset) || offset < 0) return false;
        each(context, topic, narrow, offset);
    }
    return text.n == 0;
}

/* ---- properties ---------------------------------------------------------------------------------------------------- */

static void write_property(struct writer *w, const char *key, const char *value)
{
    writer_bytes(w, slice_str(key));
    writer_u8(w, '=');
    writer_bytes(w, slice_str(value));
    writer_u8(w, '\n');
}

void log_dir_meta_write(const struct log_dir_meta *meta, struct writer *w)
{
    char id[UUID_TEXT_SIZE], number[24];
    uuid_text(meta->directory_id, id);
    write_property(w, "version", "1");
    write_property(w, "cluster.id", meta->cluster_id);
    (void)snprintf(number, sizeof number, "%d", meta->node_id);
    write_property(w, "node.id", number);
    write_property(w, "directory.id", id);
    if (meta->has_inventory) write_property(w, "skiff.inventory", "true");
    (void)snprintf(number, sizeof number, "%u", meta->more_shards + 1);
    if (meta->more_shards > 0) write_property(w, "skiff.shards", number);
    if (meta->is_resharding) write_property(w, "skiff.resharding", "true");
    bool has_journal = !uuid_is_zero(meta->journal_id);
    uuid_text(meta->journal_id, id);
    if (has_journal) write_property(w, "skiff.journal.id", id);
    if (meta->broker_epoch < 0) return;
    (void)snprintf(number, sizeof number, "%lld", (long long)meta->broker_epoch);
    write_property(w, has_journal ? "skiff.journal.broker.epoch" : "skiff.broker.epoch", number);
}

static bool parse_property(struct log_dir_meta *meta, struct slice key, struct slice value, bool *has_node_id)
{
    int64_t number = 0;
    if (slice_equal_str(key, "version")) return slice_equal_str(value, "1");
    if (slice_equal_str(key, "cluster.id")) {
        if (value.n >= sizeof meta->cluster_id) return false;
        size_t size = 0;
        for (size_t i = 0; i < value.n; i++)
            if (value.p[i] != '\\') meta->cluster_id[size++] = (char)value.p[i]; /* Java writes one before = and : */
        meta->cluster_id[size] = 0;
    } else if (slice_equal_str(key, "node.id")) {
        *has_node_id = true;
        return str_parse_i64(value, &number) && checked_narrow_i32(number, &meta->node_id);
    } else if (slice_equal_str(key, "directory.id")) {
        return uuid_parse(value, &meta->directory_id);
    } else if (slice_equal_str(key, "skiff.inventory")) {
        meta->has_inventory = true;
    } else if (slice_equal_str(key, "skiff.shards")) {
        if (!str_parse_i64(value, &number) || number < 1 || number > SHARDS_MAX) return false;
        meta->more_shards = (uint32_t)number - 1;
    } else if (slice_equal_str(key, "skiff.resharding")) {
        meta->is_resharding = true;
    } else if (slice_equal_str(key, "skiff.journal.id")) {
        return uuid_parse(value, &meta->journal_id);
    } else if (slice_equal_str(key, "skiff.broker.epoch") || slice_equal_str(key, "skiff.journal.broker.epoch")) {
        return str_parse_i64(value, &meta->broker_epoch);
    }
    return true; /* ignores keys of later versions and of other tools */
}

bool log_dir_meta_parse(struct log_dir_meta *meta, struct slice text)
{
    struct slice line = SLICE_NULL;
    bool has_node_id = false;
    *meta = (struct log_dir_meta){.node_id = -1, .broker_epoch = -1};
    while (checkpoint_next_line(&text, &line)) {
        struct slice key = SLICE_NULL;
        line = str_trim(line);
        if (line.n == 0 || line.p[0] == '#') continue;
        if (!str_split(&line, '=', &key) || slice_is_null(line)) return false;
        if (!parse_property(meta, str_trim(key), str_trim(line), &has_node_id)) return false;
    }
    /* log_dir_meta_write() ends each line with a newline. If the last line has none, the file is incomplete. */
    return text.n == 0 && has_node_id;
}

const char *shard_folder(const char *log_dir, uint32_t shard, char path[static PATH_BYTES_MAX])
{
    (void)(shard ? snprintf(path, PATH_BYTES_MAX, "%s/shard%u", log_dir, shard) : snprintf(path, PATH_BYTES_MAX, "%s", log_dir));
    return path;
}

void partition_metadata_write(struct uuid topic_id, struct writer *w)
{
    char text[UUID_TEXT_SIZE];
    uuid_text(topic_id, text);
    writer_bytes(w, SLICE_LITERAL("version: 0\ntopic_id: "));
    writer_bytes(w, slice_str(text));
}

bool partition_metadata_parse(struct slice text, struct uuid *topic_id)
{
    struct slice line = SLICE_NULL;
    const struct slice label = SLICE_LITERAL("topic_id: ");
    if (!checkpoint_next_line(&text, &line) || !slice_equal_str(str_trim(line), "version: 0")) return false;
    line = str_trim(text);
    if (line.n <= label.n || memcmp(line.p, label.p, label.n) != 0) return false;
    return uuid_parse(slice_make(line.p + label.n, line.n - label.n), topic_id);
}
