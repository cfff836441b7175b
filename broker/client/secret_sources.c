/* See secret_sources.h. */
#include "broker/client/secret_sources.h"

#include "common/charset.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/jaas.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *read_variable(const char *name) { return getenv(name); }

static const char *resolve_links(const char *path, struct arena *arena) { return realpath(path, arena_alloc(arena, PATH_MAX)); }

static const char *read_and_close(FILE *file, struct arena *arena, struct slice *text)
{
    struct writer bytes = {0}, utf8 = {0};
    for (char part[4096]; writer_size(&bytes) <= PROVIDER_FILE_BYTES_MAX && !feof(file) && !ferror(file);)
        writer_bytes(&bytes, slice_make(part, fread(part, 1, sizeof part, file)));
    const char *wrong = ferror(file)                                    ? strerror(errno)
                        : writer_size(&bytes) > PROVIDER_FILE_BYTES_MAX ? "the file is larger than 1 MiB"
                                                                        : NULL;
    (void)fclose(file);
    (void)charset_decode(writer_slice(&bytes), &utf8);
    if (!wrong) *text = arena_printf(arena, "%.*s", SLICE_ARG(writer_slice(&utf8)));
    if (!wrong && text->n != writer_size(&utf8)) wrong = "the file has zero bytes, so it is not text";
    writer_deinit(&utf8);
    writer_deinit(&bytes);
    return wrong;
}

static const char *read_secret_file(const char *path, struct arena *arena, struct slice *text)
{
    FILE *file = fopen(path, "re");
    return file ? read_and_close(file, arena, text) : strerror(errno);
}

const char *check_regular_file(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0) return strerror(errno);
    return S_ISREG(status.st_mode) ? NULL : "it is not a regular file";
}

/* Opening a device can have effects, so the check comes first. A pipe that replaces the file in between does not block. */
static const char *read_regular_file(const char *path, struct arena *arena, struct slice *text)
{
    const char *wrong = check_regular_file(path);
    if (wrong) return wrong;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (file) return read_and_close(file, arena, text);
    wrong = strerror(errno);
    if (fd >= 0) (void)close(fd);
    return wrong;
}

const struct provider_reader system_reader = {read_variable, resolve_links, read_secret_file};
const struct provider_reader regular_file_reader = {read_variable, resolve_links, read_regular_file};

struct slice java_options_of_process(void) { return slice_str(getenv("KAFKA_OPTS")); }

const char *jaas_file_read(struct arena *arena, struct slice *text)
{
    struct slice name = java_property(java_options_of_process(), SLICE_LITERAL("java.security.auth.login.config"));
    *text = SLICE_NULL;
    if (slice_is_null(name)) return NULL;
    const char *path = ARENA_TEXT(arena, "%.*s", SLICE_ARG(name));
    path += *path == '='; /* Java's way to say "only this file" */
    if (str_begins_with(slice_str(path), "file:/")) path += strlen("file:");
    const char *wrong = read_secret_file(path, arena, text);
    return wrong ? ARENA_TEXT(arena, "the JAAS file of KAFKA_OPTS, %s, is ignored: %s", path, wrong) : NULL;
}

void java_options_export_kerberos(void)
{
    struct slice path = java_property(java_options_of_process(), SLICE_LITERAL("java.security.krb5.conf"));
    char *text = path.n > 0 ? mem_strndup((const char *)path.p, path.n) : NULL;
    if (text) (void)setenv("KRB5_CONFIG", text, 1);
    mem_free(text);
}
