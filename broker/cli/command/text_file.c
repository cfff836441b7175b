#include "broker/cli/command/text_file.h"

#include "common/charset.h"
#include "common/str.h"

#include <errno.h>

#define PROPERTIES_MAX 4096

int text_file_drain(FILE *file, size_t bytes_max, struct writer *bytes)
{
    for (char part[4096]; writer_size(bytes) <= bytes_max && !feof(file) && !ferror(file);)
        writer_bytes(bytes, slice_make(part, fread(part, 1, sizeof part, file)));
    int error = ferror(file) ? errno : 0;
    (void)fclose(file);
    return error;
}

int text_file_load(const char *path, size_t bytes_max, bool decodes, struct arena *arena, struct slice *content)
{
    struct writer bytes = {0}, decoded = {0};
    FILE *file = fopen(path, "re");
    int error = file ? text_file_drain(file, bytes_max, &bytes) : errno;
    if (!error && writer_size(&bytes) > bytes_max) error = EFBIG;
    if (!error && decodes) (void)charset_decode(writer_slice(&bytes), &decoded);
    *content = error ? SLICE_NULL : arena_copy(arena, writer_slice(decodes ? &decoded : &bytes));
    writer_deinit(&bytes);
    writer_deinit(&decoded);
    return error;
}

bool text_file_read(const struct cli_command *command, const char *path, struct arena *arena, struct slice *text)
{
    int error = text_file_load(path, TEXT_FILE_BYTES_MAX, true, arena, text);
    if (error == EFBIG) return !cli_failed(command, "%s is larger than %d MiB: is it the right file?", path, TEXT_FILE_BYTES_MAX >> 20);
    if (error) return !cli_failed(command, "cannot read %s: %s", path, strerror(error));
    return !memchr(text->p, 0, text->n) ||
           !cli_failed(command, "%s has zero bytes: it is not text, or a part of it is UTF-16; save all of it as UTF-8", path);
}

/* Only librdkafka has this key, and its files have no escapes. */
static void take_password_as_written(struct slice text, struct property *property)
{
    struct slice line = SLICE_NULL, key;
    if (!slice_equal_str(property->key, "sasl.password")) return;
    for (int number = 0; number < property->line && str_split(&text, '\n', &line); number++) continue;
    if (str_split(&line, '=', &key) && line.p && slice_equal(str_trim(key), property->key)) property->value = str_trim(line);
}

bool text_file_read_properties(const struct cli_command *command, const char *path, struct arena *arena, struct property_list *list)
{
    struct slice text;
    struct properties reader;
    *list = (struct property_list){.at = arena_calloc(arena, PROPERTIES_MAX + 1, sizeof *list->at)};
    if (!text_file_read(command, path, arena, &text)) return false;
    properties_begin(&reader, text);
    while (list->count <= PROPERTIES_MAX && properties_next(&reader, arena, &list->at[list->count]))
        take_password_as_written(text, &list->at[list->count++]);
    if (list->count > PROPERTIES_MAX) cli_note(command, "%s has more than %d settings: is it the right file?", path, PROPERTIES_MAX);
    return list->count <= PROPERTIES_MAX;
}

const char *property_list_find(const struct property_list *list, struct arena *arena, const char *key)
{
    for (size_t i = list->count; i-- > 0;)
        if (slice_equal_str(list->at[i].key, key)) return (const char *)arena_printf(arena, "%.*s", SLICE_ARG(list->at[i].value)).p;
    return NULL;
}
