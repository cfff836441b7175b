#include "broker/cli/offline/recover_report.h"

#include "broker/cli/command/table.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/str.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/topic_rules.h"
#include "proto/records/record_batch.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define SEGMENT_DIGITS 20

/* ---- files: only read, because opening a log would recover it --------------------------------------------------------- */

int64_t recover_last_write_s(const char *directory)
{
    int64_t last_s = 0;
    struct stat status;
    DIR *dir = opendir(directory);
    if (!dir) return 0;
    for (struct dirent *entry; (entry = readdir(dir));) {
        bool is_metadata = str_ends_with(entry->d_name, ".log") || str_ends_with(entry->d_name, ".snapshot");
        if (is_metadata && fstatat(dirfd(dir), entry->d_name, &status, 0) == 0) last_s = max_i64(last_s, status.st_mtime);
    }
    (void)closedir(dir);
    return last_s;
}

static int64_t read_segment_end(int directory, int64_t base)
{
    char name[32];
    uint8_t header[RECORD_BATCH_HEADER];
    struct record_batch batch;
    size_t size = 0;
    int64_t end = base;
    (void)snprintf(name, sizeof name, "%020" PRId64 ".log", base);
    int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return end;
    off_t file_size = lseek(fd, 0, SEEK_END);
    for (off_t at = 0; pread(fd, header, sizeof header, at) == (ssize_t)sizeof header; at += (off_t)size) {
        if (record_batch_parse_header(slice_make(header, sizeof header), &batch, &size) != ERR_OK || at + (off_t)size > file_size) break;
        end = saturating_add_i64(batch.base_offset, (int64_t)batch.last_offset_delta + 1);
    }
    (void)close(fd);
    return end;
}

/* False: there is no log in this directory. */
static bool read_log_offsets(const char *path, int64_t *start, int64_t *end)
{
    int64_t base = 0, last_base = -1;
    DIR *dir = opendir(path);
    if (!dir) return false;
    *start = INT64_MAX;
    for (struct dirent *entry; (entry = readdir(dir));) {
        bool is_segment = strlen(entry->d_name) > SEGMENT_DIGITS && str_ends_with(entry->d_name, ".log");
        if (!is_segment || !str_parse_i64(slice_make(entry->d_name, SEGMENT_DIGITS), &base)) continue;
        *start = min_i64(*start, base);
        last_base = max_i64(last_base, base);
    }
    if (last_base >= 0) *end = read_segment_end(dirfd(dir), last_base);
    (void)closedir(dir);
    return last_base >= 0;
}

static bool find_own_offsets(const struct config *config, struct slice name, int64_t *start, int64_t *end)
{
    struct slice rest = config_log_dirs(config), dir;
    char path[PATH_BYTES_MAX];
    while (str_split(&rest, ',', &dir)) {
        dir = str_trim(dir);
        (void)snprintf(path, sizeof path, "%.*s/%.*s", SLICE_ARG(dir), SLICE_ARG(name));
        if (read_log_offsets(path, start, end)) return true;
    }
    return false;
}

/* ---- the report ------------------------------------------------------------------------------------------------------ */

static int32_t count_survivors(struct node_ids nodes, struct node_ids lost)
{
    int32_t count = 0;
    for (uint32_t i = 0; i < nodes.count; i++) count += !node_ids_contain(lost, nodes.ids[i]);
    return count;
}

static void put_damaged_partition(struct table *table, const struct config *config, struct slice name, struct node_ids replicas,
                                  struct node_ids lost)
{
    struct slice ids = SLICE_LITERAL("");
    int64_t start = 0, end = 0;
    for (uint32_t i = 0; i < replicas.count; i++)
        ids = arena_printf(table->arena, "%.*s%s%d", SLICE_ARG(ids), i ? "," : "", replicas.ids[i]);
    table_put(table, name);
    table_put(table, ids);
    if (node_ids_contain(replicas, config_node_id(config)) && find_own_offsets(config, name, &start, &end)) {
        table_put(table, start < end ? arena_printf(table->arena, "%" PRId64 "-%" PRId64, start, end - 1) : SLICE_LITERAL("none"));
        table_put(table, arena_printf(table->arena, "from %" PRId64 " on", end));
    } else {
        table_put(table, SLICE_LITERAL("none"));
        table_put(table, slice_str(count_survivors(replicas, lost) ? "the last ones: see --dry-run on its other brokers" : "all"));
    }
}

void recover_report_partitions(const struct image *image, const struct config *config, struct node_ids lost)
{
    struct table table;
    int64_t whole = 0, too_few = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    table_begin(&table, &arena, "PARTITION,REPLICAS,OFFSETS HERE,OFFSETS LOST");
    MAP_FOR_EACH (&image->topics, struct image_topic, topic) {
        if (topic_allows_unclean(image, topic, config))
            (void)printf("%s gets unclean.leader.election.enable=false: undo that when all survivors run.\n", topic->name);
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *p = &topic->partitions[i];
            bool is_whole = count_survivors(image_isr(p), lost) + count_survivors(image_elr(p), lost) > 0;
            whole += is_whole;
            too_few += is_whole && count_survivors(image_replicas(p), lost) < image_min_isr(image, topic, p);
            if (!is_whole) put_damaged_partition(&table, config, arena_printf(&arena, "%s-%d", topic->name, i), image_replicas(p), lost);
        }
    }
    MAP_FOR_EACH (&image->deleted, const struct image_deleted_topic, deleted)
        (void)printf("%s is deleted, and is purged %" PRId64 " s after the start. If it was undeleted since, undelete it again.\n",
                     deleted->name, deleted->delay_ms / 1000);
    (void)printf("Records: %" PRId64 " of %" PRId64 " partitions have a surviving replica that was in sync at that entry.\n", whole,
                 image->partition_count);
    if (too_few > 0)
        (void)printf("  %" PRId64
                     " of them are left with fewer than min.insync.replicas. They refuse acks=all, and may hide their last records,\n"
                     "  until empty nodes under the lost ids have caught up.\n",
                     too_few);
    if (whole < image->partition_count) {
        (void)printf("The others stay offline until one of their brokers returns with its disk, or until you accept the loss with\n"
                     "`kafka-leader-election --election-type unclean`, or with unclean.leader.election.enable=true for the topic:\n\n");
        table_print(&table);
    }
}
