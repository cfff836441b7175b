/* Input and output of `skiff check-log`: its report, and whole files. */
#include "broker/cli/offline/audit_internal.h"
#include "common/array.h"
#include "common/os/os.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define WHOLE_FILE_MAX ((int64_t)512 << 20) /* above the time index of the largest segment with an entry for each batch */

static const char *const FINDING_NAMES[AUDIT_FINDINGS] = {"damage", "index", "rebuilt", "unsettled"};

/* ---- the report ---- */

void audit_count_bytes(struct audit *audit, int64_t bytes)
{
    audit->bytes += bytes;
    if (!audit->progress) audit->progress = progress_begin("checking, MiB");
    progress_update(audit->progress, audit->bytes >> 20, audit->total_bytes >> 20);
}

static void put_audit_finding(enum audit_finding finding, struct audit_place place, const char *text)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "type", slice_str(FINDING_NAMES[finding]));
    json_put_text(&json, "file", slice_str(place.path));
    json_put_known(&json, "position", place.position);
    json_put_known(&json, "offset", place.offset);
    json_put_text(&json, "text", slice_str(text));
    json_end(&json);
}

void audit_report(struct audit *audit, enum audit_finding finding, struct audit_place place, const char *format, ...)
{
    char text[512];
    STR_FORMAT_ARGUMENTS(text, format);
    audit->findings[finding]++;
    if (isatty(STDOUT_FILENO)) {
        progress_end(audit->progress);
        audit->progress = NULL;
    }
    if (audit->is_json) {
        put_audit_finding(finding, place, text);
        return;
    }
    (void)printf("%s: %s", FINDING_NAMES[finding], place.path);
    if (place.position >= 0) (void)printf(", position %lld", (long long)place.position);
    if (place.offset >= 0) (void)printf(", offset %lld", (long long)place.offset);
    (void)printf(": %s\n", text);
    (void)fflush(stdout);
}

static void put_audit_summary(const struct audit *audit)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "type", SLICE_LITERAL("summary"));
    json_put_number(&json, "partitions", audit->partitions);
    json_put_number(&json, "segments", audit->segments);
    json_put_number(&json, "batches", audit->batches);
    json_put_number(&json, "bytes", audit->bytes);
    for (size_t i = 0; i < AUDIT_FINDINGS; i++) json_put_number(&json, FINDING_NAMES[i], audit->findings[i]);
    json_end(&json);
}

void audit_summarize(const struct audit *audit)
{
    if (audit->is_json) {
        put_audit_summary(audit);
        return;
    }
    (void)printf("partitions %lld, segments %lld, batches %lld, bytes %lld", (long long)audit->partitions, (long long)audit->segments,
                 (long long)audit->batches, (long long)audit->bytes);
    for (size_t i = 0; i < AUDIT_FINDINGS; i++) (void)printf("%s %s %lld", i ? "," : ";", FINDING_NAMES[i], (long long)audit->findings[i]);
    (void)putchar('\n');
    if (audit->findings[AUDIT_INDEX] && !audit->wants_rebuild)
        (void)puts("Wrong indexes cost no records: --rebuild-indexes makes them again.");
    if (audit->findings[AUDIT_DAMAGE])
        (void)puts("This command repairs no damage: that takes another replica or a backup (docs/operate/corruption.md). Delete no "
                   "segments by hand.");
}

/* ---- files ---- */

const char *audit_join(struct arena *arena, const char *directory, const char *name)
{
    return (const char *)arena_printf(arena, "%s/%s", directory, name).p;
}

int audit_open(const char *path, int *fd, int64_t *size)
{
    struct stat status = {0};
    *fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (*fd < 0) return errno;
    int error = fstat(*fd, &status) != 0 ? errno : S_ISREG(status.st_mode) ? 0 : S_ISDIR(status.st_mode) ? EISDIR : EINVAL;
    *size = status.st_size;
    if (error) (void)close(*fd);
    return error;
}

int audit_read(struct arena *arena, const char *path, struct slice *bytes)
{
    int fd = -1;
    int64_t size = 0;
    *bytes = SLICE_LITERAL("");
    int error = audit_open(path, &fd, &size);
    if (error) return error;
    ASSERT(fd >= 0);
    error = EFBIG;
    if (size <= WHOLE_FILE_MAX) {
        uint8_t *into = arena_alloc(arena, (size_t)size + 1);
        ssize_t got = read(fd, into, (size_t)size);
        error = got < 0 ? errno : got < size ? EIO : 0;
        if (!error) *bytes = slice_make(into, (size_t)size);
    }
    (void)close(fd);
    return error;
}

int audit_list(struct arena *arena, const char *directory, const char ***names)
{
    size_t count = 0, capacity = 16;
    *names = arena_calloc(arena, capacity, sizeof **names);
    DIR *listing = opendir(directory);
    if (!listing) return errno;
    for (const struct dirent *entry; errno = 0, (entry = readdir(listing)) != NULL;) {
        (*names)[count++] = (const char *)arena_printf(arena, "%s", entry->d_name).p;
        ARRAY_GROW_IN(arena, *names, count, capacity, 16);
    }
    int error = errno;
    (void)closedir(listing);
    qsort(*names, count, sizeof **names, compare_strings);
    return error;
}

/* The owner matters when root runs the command: the node could not write the file again. */
static int fill_like_model(int fd, const char *model, struct slice bytes)
{
    struct stat wanted, made;
    if (stat(model, &wanted) != 0 || fstat(fd, &made) != 0 || fchmod(fd, wanted.st_mode & 0666) != 0) return errno;
    if (fchown(fd, wanted.st_uid, wanted.st_gid) != 0 && made.st_uid != wanted.st_uid) return errno;
    for (size_t at = 0; at < bytes.n;) {
        ssize_t written = write(fd, bytes.p + at, bytes.n - at);
        if (written < 0) return errno;
        at += (size_t)written;
    }
    return os_sync(fd) != 0 ? errno : 0;
}

static int commit_audited_directory(const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return errno;
    int error = os_sync(fd) != 0 ? errno : 0;
    (void)close(fd);
    return error;
}

int audit_replace(struct arena *arena, const char *directory, const char *path, const char *model, struct slice bytes)
{
    const char *temporary = (const char *)arena_printf(arena, "%s.tmp", path).p;
    (void)unlink(temporary);
    int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return errno;
    int error = fill_like_model(fd, model, bytes);
    (void)close(fd);
    if (!error && rename(temporary, path) != 0) error = errno;
    if (error) (void)unlink(temporary);
    return error ? error : commit_audited_directory(directory);
}
