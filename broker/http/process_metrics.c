#include "broker/http/process_metrics.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static void put_usage(struct metrics *metrics)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        int64_t seconds = usage.ru_utime.tv_sec + usage.ru_stime.tv_sec, us = usage.ru_utime.tv_usec + usage.ru_stime.tv_usec;
        metrics_put(metrics, METRIC_CPU_SECONDS, (double)seconds + (double)us / 1e6);
    }
}

static void put_memory(struct metrics *metrics)
{
    long long total = 0, resident = 0;
    long page = sysconf(_SC_PAGESIZE);
    FILE *file = fopen("/proc/self/statm", "re");
    if (!file) return;
    if (fscanf(file, "%lld %lld", &total, &resident) == 2) {
        metrics_put(metrics, METRIC_VIRTUAL_BYTES, (double)total * (double)page);
        metrics_put(metrics, METRIC_RESIDENT_BYTES, (double)resident * (double)page);
    }
    (void)fclose(file);
}

void process_count_descriptors(int64_t *used, int64_t *max)
{
    struct rlimit limit;
    *max = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (int64_t)limit.rlim_cur : 0;
    /* Since Linux 6.2 the size of this directory is the count, which spares the walk. */
    struct stat status;
    *used = stat("/proc/self/fd", &status) == 0 ? status.st_size : 0;
    if (*used > 0) return;
    DIR *dir = opendir("/proc/self/fd");
    if (!dir) {
        *used = errno == EMFILE ? *max : 0;
        return;
    }
    *used = -3; /* ".", ".." and the directory itself */
    while (readdir(dir)) ++*used;
    (void)closedir(dir);
}

static void put_open_files(struct metrics *metrics)
{
    int64_t used = 0, max = 0;
    process_count_descriptors(&used, &max);
    if (max) metrics_put(metrics, METRIC_MAX_FILES, (double)max);
    if (used) metrics_put(metrics, METRIC_OPEN_FILES, (double)used);
}

/* When the system started, in seconds since 1970; 0: unknown. */
static long long boot_seconds(void)
{
    char line[256];
    long long seconds = 0;
    FILE *file = fopen("/proc/stat", "re");
    if (!file) return 0;
    while (fgets(line, sizeof line, file))
        if (sscanf(line, "btime %lld", &seconds) == 1) break;
    (void)fclose(file);
    return seconds;
}

static void put_start(struct metrics *metrics)
{
    char text[1024];
    unsigned long long ticks = 0;
    FILE *file = fopen("/proc/self/stat", "re");
    if (!file) return;
    size_t size = fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    text[size] = '\0';
    /* The second field, a name in parentheses, may hold anything; the start is the 22nd. */
    const char *rest = strrchr(text, ')');
    long long boot = boot_seconds();
    if (rest && boot && sscanf(rest + 1, " %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d %llu", &ticks) == 1)
        metrics_put(metrics, METRIC_START_SECONDS, (double)boot + (double)ticks / (double)sysconf(_SC_CLK_TCK));
}

void process_measure(struct metrics *metrics)
{
    put_usage(metrics);
    put_memory(metrics);
    put_open_files(metrics);
    put_start(metrics);
}
