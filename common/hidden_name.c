#include "common/hidden_name.h"

#include "common/checked.h"

#include <stdio.h>

#define HIDDEN_MARK     "~deleted~"
#define MARK_BYTES      (sizeof HIDDEN_MARK - 1)
#define ID_BYTES        (UUID_TEXT_SIZE - 1)
#define SHOWN_BYTES_MAX 200 /* with the partition's number, the name of a log must fit into 255 bytes */

struct slice hidden_name_write(struct slice name, struct uuid id, char hidden[static HIDDEN_NAME_SIZE])
{
    char text[UUID_TEXT_SIZE];
    uuid_text(id, text);
    (void)snprintf(hidden, HIDDEN_NAME_SIZE, "%.*s" HIDDEN_MARK "%s", (int)min_size(name.n, SHOWN_BYTES_MAX), (const char *)name.p, text);
    return slice_str(hidden);
}

bool hidden_name_parse(struct slice name, struct uuid *id)
{
    if (name.n <= MARK_BYTES + ID_BYTES) return false;
    const uint8_t *text = name.p + name.n - ID_BYTES;
    return memcmp(text - MARK_BYTES, HIDDEN_MARK, MARK_BYTES) == 0 && uuid_parse(slice_make(text, ID_BYTES), id);
}

bool hidden_name_is(struct slice name)
{
    struct uuid id;
    return hidden_name_parse(name, &id);
}
