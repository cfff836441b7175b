#include "broker/cli/offline/dump_internal.h"
#include "broker/storage/log/log.h"
#include "common/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

bool dump_file_open(const struct dump *dump, struct dump_file *file, const char *path)
{
    struct stat status = {0};
    *file = (struct dump_file){.path = path, .fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    bool is_open = file->fd >= 0 && fstat(file->fd, &status) == 0;
    file->size = status.st_size;
    if (is_open && S_ISREG(status.st_mode)) return true;
    cli_note(dump->command, "cannot read %s: %s", path, is_open ? "it is not a file" : strerror(errno));
    dump_file_close(file);
    return false;
}

void dump_file_close(struct dump_file *file)
{
    if (file->fd >= 0) (void)close(file->fd);
    mem_free(file->piece);
}

bool dump_file_read(const struct dump *dump, struct dump_file *file, int64_t position, int64_t size, struct slice *bytes)
{
    const char *why = "that is more than 1 GiB, so the file is damaged";
    if (size <= DUMP_BYTES_MAX) {
        file->piece = mem_realloc(file->piece, (size_t)size + 1, 1);
        *bytes = slice_make(file->piece, (size_t)size);
        ssize_t got = pread(file->fd, file->piece, (size_t)size, position);
        if (got == size) return true;
        why = got < 0 ? strerror(errno) : "the file has become shorter";
    }
    cli_note(dump->command, "cannot read %lld bytes at position %lld of %s: %s", (long long)size, (long long)position, file->path, why);
    return false;
}

enum err dump_file_batch(const struct dump *dump, struct dump_file *file, int64_t position, struct record_batch *batch)
{
    struct slice bytes;
    size_t size = 0;
    int64_t left = file->size - position;
    if (left > 0 && left < (int64_t)ENV_BLOCK && file->size % (int64_t)ENV_BLOCK == 0) {
        if (!dump_file_read(dump, file, position, left, &bytes)) return ERR_IO;
        if (plog_is_padding(position, bytes)) return ERR_AGAIN;
    }
    if (left <= RECORD_BATCH_MAGIC_AT + 1) return ERR_AGAIN;
    if (!dump_file_read(dump, file, position, RECORD_BATCH_PREFIX, &bytes)) return ERR_IO;
    if (record_batch_peek_size(bytes, &size) == ERR_OK) {
        if ((int64_t)size > left) return ERR_AGAIN;
        if (!dump_file_read(dump, file, position, (int64_t)size, &bytes)) return ERR_IO;
        if (record_batch_parse(bytes, batch) == ERR_OK) return ERR_OK;
    }
    cli_note(dump->command,
             "no batch of format 2 begins at position %lld of %s: the %lld bytes from there on are damaged, or older than Kafka 0.11",
             (long long)position, file->path, (long long)left);
    return ERR_CORRUPT;
}
