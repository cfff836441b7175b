#include "broker/process/default_shards.h"

#include "broker/process/cgroup.h"
#include "broker/process/refuse.h"
#include "broker/server/broker_options.h"
#include "broker/storage/disks/shard_layout.h"
#include "common/checked.h"
#include "common/os/os.h"
#include "common/str.h"

#include <stdlib.h>

#define DEFAULT_SHARDS_MAX 8
#define MEMORY_PER_SHARD   (INT64_C(256) << 20)
#define DISK_PER_SHARD     (INT64_C(2) << 30)

uint32_t default_shards_for(struct node_resources resources)
{
    int64_t count = resources.cores > 2 ? min_i64(resources.cores, DEFAULT_SHARDS_MAX) : 1;
    if (resources.memory_bytes > 0) count = min_i64(count, resources.memory_bytes / MEMORY_PER_SHARD);
    if (resources.disk_bytes > 0) count = min_i64(count, resources.disk_bytes / DISK_PER_SHARD);
    if (resources.dir_count > 0) count = min_i64(count, LOG_DIRS_MAX / (int64_t)resources.dir_count);
    return (uint32_t)max_i64(count, 1);
}

int64_t usable_cores(void)
{
    const char *given = getenv("SKIFF_CORES");
    int64_t cores = 1;
    if (given && *given) {
        if (str_parse_i64(slice_str(given), &cores) && cores >= 1 && cores <= OS_CORES_MAX) return cores;
        (void)refuse_start("SKIFF_CORES=%.40s: give a number from 1 to %d, or unset it", given, OS_CORES_MAX);
        return 0;
    }
    return lower_limit(os_core_count(), cgroup_core_limit(CGROUP_MEMBERSHIP, CGROUP_MOUNT));
}

static int64_t smallest_disk_bytes(struct env *env, const struct log_dir_names *dirs)
{
    int64_t smallest = 0, free_bytes = 0, total_bytes = 0;
    for (size_t i = 0; i < dirs->count; i++)
        if (env_space(env, dirs->names[i], &free_bytes, &total_bytes) == ERR_OK) smallest = lower_limit(smallest, total_bytes);
    return smallest;
}

void default_shards_apply(struct config *config, struct env *env, int64_t cores)
{
    if (config_is_set(config, CONFIG_NUM_SHARDS)) return;
    struct log_dir_names dirs;
    log_dir_names_init(&dirs, config);
    uint32_t count = shard_layout_find_count(env, (const char *const *)dirs.names, dirs.count, config_node_id(config));
    bool is_new = count == 0;
    if (is_new)
        count = default_shards_for((struct node_resources){cores, config->memory_limit_bytes, smallest_disk_bytes(env, &dirs), dirs.count});
    log_dir_names_deinit(&dirs);
    config->values[CONFIG_NUM_SHARDS] = (struct config_value){.text = arena_printf(&config->arena, "%u", count), .number = count};
    if (count > 1 || cores > 2)
        log_line(env_logger(env), LOG_INFO, "config", "num.shards is not set: the %s %u (usable cores: %lld)",
                 is_new ? "new log directories get" : "log directories keep their", count, (long long)cores);
}
