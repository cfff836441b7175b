#include "broker/process/audit_file.h"

#include "broker/process/refuse.h"
#include "common/limits.h"
#include "common/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct audit_file {
    pthread_mutex_t mutex;
    const struct logger *logger;
    const char *path;
    int64_t bytes_max;
    int fd;
    bool is_failing; /* so that the failure is logged once */
};

static int open_for_audit(const char *path) { return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600); }

/* Also begins a new file if somebody else has moved the old one away, as logrotate does. */
static void rotate_audit_file(struct audit_file *file)
{
    char old[PATH_BYTES_MAX + 2];
    struct stat now;
    bool is_there = stat(file->path, &now) == 0;
    if (is_there && (!S_ISREG(now.st_mode) || (now.st_size > 0 && now.st_size < file->bytes_max))) return;
    (void)snprintf(old, sizeof old, "%s.1", file->path);
    if (is_there && now.st_size > 0 && rename(file->path, old) != 0) return;
    int fd = open_for_audit(file->path);
    if (fd < 0) return;
    (void)close(file->fd);
    file->fd = fd;
}

static void write_audit_line(void *context, struct slice members)
{
    struct audit_file *file = context;
    char head[64];
    struct timespec now;
    struct tm utc;
    pthread_mutex_lock(&file->mutex);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    size_t size = strftime(head, sizeof head, "{\"time\":\"%Y-%m-%dT%H:%M:%S", gmtime_r(&now.tv_sec, &utc));
    size += (size_t)snprintf(head + size, sizeof head - size, ".%03ldZ\",", now.tv_nsec / 1000000);
    char tail[] = "}\n";
    struct iovec parts[] = {{head, size}, {(void *)(uintptr_t)members.p, members.n}, {tail, 2}};
    rotate_audit_file(file);
    errno = ENOSPC; /* the meaning of a short write */
    bool has_failed = writev(file->fd, parts, 3) != (ssize_t)(size + members.n + 2);
    if (has_failed && !file->is_failing)
        log_line(file->logger, LOG_ERROR, "audit", "lines are lost, %s cannot be written: %s", file->path, strerror(errno));
    file->is_failing = has_failed;
    pthread_mutex_unlock(&file->mutex);
}

bool audit_file_open(const struct config *config, const struct logger *logger, struct audit_sink *sink)
{
    const char *path = config_text(config, CONFIG_AUDIT_LOG_FILE);
    if (!path || !*path) return true;
    int fd = open_for_audit(path);
    if (fd < 0)
        return refuse_start("audit.log.file=%s cannot be written: %s: create its directory, or change its owner", path, strerror(errno));
    struct audit_file *file = mem_alloc(sizeof *file);
    *file = (struct audit_file){.logger = logger, .path = path, .bytes_max = config_number(config, CONFIG_AUDIT_LOG_MAX_BYTES), .fd = fd};
    pthread_mutex_init(&file->mutex, NULL);
    *sink = (struct audit_sink){write_audit_line, file};
    return true;
}

void audit_file_close(const struct audit_sink *sink)
{
    struct audit_file *file = sink->context;
    if (!file) return;
    (void)close(file->fd);
    pthread_mutex_destroy(&file->mutex);
    mem_free(file);
}
