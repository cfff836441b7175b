/* The limits of memory and cores of a process, from trees of control groups as both versions of the kernel's interface show them. */
#include "broker/process/cgroup.h"
#include "broker/process/default_shards.h"
#include "broker/server/broker_options.h"
#include "tests/support/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define MB (1 << 20)

static char root[64], membership[128];

static void setup(void)
{
    const char *base = getenv("TMPDIR");
    (void)snprintf(root, sizeof root, "%s/skiff-memory-XXXXXX", base && *base ? base : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(root));
    (void)snprintf(membership, sizeof membership, "%s/membership", root);
}
static void teardown(void)
{
    char command[128];
    (void)snprintf(command, sizeof command, "rm -rf '%s'", root);
    ck_assert_int_eq(system(command), 0); // NOLINT(cert-env33-c): the path is ours
}

static void put(const char *path, const char *text)
{
    char full[256];
    (void)snprintf(full, sizeof full, "%s/%s", root, path);
    for (char *at = full + strlen(root) + 1; (at = strchr(at, '/')); at++) {
        *at = '\0';
        (void)mkdir(full, 0755);
        *at = '/';
    }
    FILE *file = fopen(full, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}
static int64_t find(void) { return cgroup_memory_limit(membership, root); }
static int64_t find_cores(void) { return cgroup_core_limit(membership, root); }

START_TEST(without_groups_there_is_no_limit)
{
    ck_assert_int_eq(find(), 0);
    put("membership", "");
    ck_assert_int_eq(find(), 0);
    put("membership", "0::/\n");
    ck_assert_int_eq(find(), 0);
    put("membership", "garbage\n::\n0:\n");
    ck_assert_int_eq(find(), 0);
}
END_TEST

START_TEST(version_2_the_least_of_the_group_and_those_above)
{
    put("membership", "0::/system.slice/skiff.service\n");
    put("system.slice/skiff.service/memory.max", "max\n");
    ck_assert_int_eq(find(), 0);
    put("system.slice/memory.max", "500000000\n");
    ck_assert_int_eq(find(), 500000000);
    put("system.slice/skiff.service/memory.max", "67108864\n");
    ck_assert_int_eq(find(), 64 * MB);
    put("memory.max", "1000000\n"); /* a container's: the root of what it sees */
    ck_assert_int_eq(find(), 1000000);
}
END_TEST

START_TEST(version_1_beside_an_empty_version_2)
{
    put("membership", "9:name=systemd:/\n5:cpu,memory:/docker/abc\n0::/\n");
    put("memory/docker/abc/memory.limit_in_bytes", "9223372036854771712\n");
    ck_assert_int_eq(find(), 0);
    put("memory/docker/abc/memory.limit_in_bytes", "67108864\n");
    put("memory/memory.limit_in_bytes", "9223372036854771712\n");
    ck_assert_int_eq(find(), 64 * MB);
}
END_TEST

START_TEST(a_limit_that_throttles_and_one_that_is_inherited_count)
{
    put("membership", "0::/\n");
    put("memory.max", "500000000\n");
    put("memory.high", "67108864\n");
    ck_assert_int_eq(find(), 64 * MB);
    put("membership", "4:memory:/ecs/task/container\n");
    put("memory/memory.limit_in_bytes", "9223372036854771712\n");
    put("memory/memory.stat", "cache 4096\nhierarchical_memory_limit 33554432\nhierarchical_memsw_limit 1\n");
    ck_assert_int_eq(find(), 32 * MB);
}
END_TEST

START_TEST(a_group_that_is_not_where_its_name_says_is_that_of_the_mount)
{
    put("membership", "4:memory:/docker/abc\n0::/docker/abc\n");
    put("memory/memory.limit_in_bytes", "67108864\n");
    ck_assert_int_eq(find(), 64 * MB);
}
END_TEST

static const struct {
    int64_t limit, memory;
} shares[] = {{0, 400 * MB}, {64 * MB, 8 * MB}, {1 * MB, 4 * MB}, {64 * (int64_t)1024 * MB, 400 * MB}};

START_TEST(requests_get_an_eighth_of_it)
{
    struct config config;
    config_init(&config, NULL, NULL);
    config.memory_limit_bytes = shares[_i].limit;
    ck_assert_int_eq(broker_server_limits(&config).memory_bytes_max, shares[_i].memory);
    ck_assert_int_eq(config_override(&config, "queued.max.request.bytes=1234567"), ERR_OK);
    ck_assert_int_eq(broker_server_limits(&config).memory_bytes_max, 1234567);
    config_deinit(&config);
}
END_TEST

START_TEST(the_cleaners_of_all_shards_get_an_eighth_of_it)
{
    struct config config;
    config_init(&config, NULL, NULL);
    config.memory_limit_bytes = 1024 * MB;
    ck_assert_int_eq(config_override(&config, "num.shards=8"), ERR_OK);
    ck_assert_int_eq(cleaner_settings_of_file(&config).memory_bytes, 16 * MB);
    config_deinit(&config);
}
END_TEST

START_TEST(version_2_has_the_lowest_quota_in_whole_cores)
{
    put("membership", "0::/pods/a\n");
    put("pods/a/cpu.max", "max 100000\n");
    ck_assert_int_eq(find_cores(), 0);
    put("pods/a/cpu.max", "325000 50000\n");
    ck_assert_int_eq(find_cores(), 6);
    put("pods/cpu.max", "400000 100000\n");
    put("cpu.max", "100000 0\n");
    ck_assert_int_eq(find_cores(), 4);
    put("cpu.max", "10000 100000\n");
    ck_assert_int_eq(find_cores(), 1);
}
END_TEST

START_TEST(version_1_has_quota_and_period_in_two_files)
{
    put("membership", "3:cpuset:/other\n2:cpu,cpuacct:/docker/abc\n0::/\n");
    put("cpu/other/cpu.cfs_quota_us", "100000\n");
    put("cpu/other/cpu.cfs_period_us", "100000\n");
    put("cpu/docker/abc/cpu.cfs_quota_us", "-1\n");
    put("cpu/docker/abc/cpu.cfs_period_us", "100000\n");
    ck_assert_int_eq(find_cores(), 0);
    put("cpu/docker/cpu.cfs_quota_us", "300000\n");
    put("cpu/docker/cpu.cfs_period_us", "100000\n");
    ck_assert_int_eq(find_cores(), 3);
}
END_TEST

static const struct {
    struct node_resources resources;
    uint32_t shards;
} machines[] = {
    {{.cores = 2}, 1},
    {{.cores = 3}, 3},
    {{.cores = 64}, 8},
    {{.cores = 64, .memory_bytes = 64 * MB}, 1},
    {{.cores = 64, .memory_bytes = 1024 * MB}, 4},
    {{.cores = 64, .disk_bytes = INT64_C(10240) * MB}, 5},
    {{.cores = 64, .dir_count = 24}, 2},
};

START_TEST(the_scarcest_resource_gives_the_number_of_shards)
{
    ck_assert_uint_eq(default_shards_for(machines[_i].resources), machines[_i].shards);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(without_groups_there_is_no_limit),
        TEST(version_2_the_least_of_the_group_and_those_above),
        TEST(version_1_beside_an_empty_version_2),
        TEST(a_limit_that_throttles_and_one_that_is_inherited_count),
        TEST(a_group_that_is_not_where_its_name_says_is_that_of_the_mount),
        TEST_LOOP(requests_get_an_eighth_of_it, 0, sizeof shares / sizeof *shares),
        TEST(the_cleaners_of_all_shards_get_an_eighth_of_it),
        TEST(version_2_has_the_lowest_quota_in_whole_cores),
        TEST(version_1_has_quota_and_period_in_two_files),
        TEST_LOOP(the_scarcest_resource_gives_the_number_of_shards, 0, COUNT_OF(machines)),
    };
    return check_main("resources", tests, COUNT_OF(tests), setup, teardown);
}
