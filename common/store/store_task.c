/* What is the same for a call to any kind of store: its checks, the reading of its body, its reasons. */
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/store/backend.h"
#include "common/str.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define CACHED_BYTES ((size_t)48 << 10) /* after its CRC, such a piece is still in the processor's cache for the copy */

enum err store_fail(char reason[static STORE_REASON_MAX], enum err err, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, STORE_REASON_MAX, format, arguments);
    va_end(arguments);
    /* A server's words go into one line of a log. */
    for (char *c = reason; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f) *c = ' ';
    return err;
}

static bool is_key_character(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.' || c == '/';
}

bool store_is_key(struct slice key)
{
    if (key.n == 0 || key.n >= STORE_KEY_MAX) return false;
    for (size_t i = 0; i < key.n; i++)
        if (!is_key_character(key.p[i])) return false;
    for (struct slice part; str_split(&key, '/', &part);)
        if (part.n == 0 || slice_equal_str(part, ".") || slice_equal_str(part, "..")) return false;
    return true;
}

static bool is_key_prefix(struct slice key)
{
    return key.n == 0 || (key.p[key.n - 1] == '/' && store_is_key(slice_make(key.p, key.n - 1)));
}

/* Keys and positions may come from a manifest, which anybody with access to the store can have written. */
enum err store_check_call(struct store_call *call)
{
    struct slice key = slice_str(call->key);
    int64_t end = 0;
    if (call->verb == STORE_LIST ? !is_key_prefix(key) : !store_is_key(key))
        return store_fail(call->reason, ERR_INVALID, "'%s' is not a valid key", call->key);
    if (call->verb == STORE_GET && call->is_whole) call->position = 0;
    if (call->verb == STORE_GET) call->version[0] = 0;
    if (call->condition == STORE_IF_UNCHANGED && !call->version[0]) call->condition = STORE_ALWAYS;
    if (call->verb == STORE_GET && (call->position < 0 || call->size < 0 || !checked_add_i64(call->position, call->size, &end)))
        return store_fail(call->reason, ERR_INVALID, "%s: no object has %" PRId64 " bytes at %" PRId64, call->key, call->size,
                          call->position);
    if (call->verb == STORE_PUT && call->body.length == 0 && call->crc != 0)
        return store_fail(call->reason, ERR_CORRUPT, "%s was not stored: it has no bytes, but a checksum", call->key);
    return ERR_OK;
}

enum err store_read_body(struct store_task *task, void *into, size_t size, size_t *got)
{
    struct store_call *call = &task->call;
    int64_t position = call->body.position + task->body_read;
    size_t wanted = min_size(size, (size_t)(call->body.length - task->body_read));
    enum err err = ERR_OK;
    *got = wanted;
    if (wanted == 0) return ERR_OK;
    if (call->body.buf)
        memcpy(into, call->body.buf->data + position, wanted);
    else
        err = task->read_file(NULL, call->body.file, into, wanted, position, got);
    if (err) return store_fail(call->reason, ERR_IO, "%s was not stored: reading the local file: %s", call->key, err_text(err));
    if (*got < wanted) return store_fail(call->reason, ERR_CORRUPT, "%s was not stored: the local file ends too early", call->key);
    task->body_read += (int64_t)wanted;
    task->body_crc = crc32c_extend(task->body_crc, slice_make(into, wanted));
    if (task->body_read < call->body.length || task->body_crc == call->crc) return ERR_OK;
    return store_fail(call->reason, ERR_CORRUPT, "%s was not stored: the local bytes have the checksum %08x, not %08x", call->key,
                      task->body_crc, call->crc);
}

void store_make_room(struct store_task *task, size_t size)
{
    struct store_call *call = &task->call;
    if (!call->bytes || call->bytes->capacity < size) {
        buf_unref(call->bytes);
        call->bytes = buf_create(size);
    }
    call->bytes->size = 0;
    call->crc = 0;
}

void store_append_received(struct store_call *call, struct slice bytes)
{
    for (size_t at = 0; at < bytes.n; at += CACHED_BYTES) {
        struct slice piece = slice_make(bytes.p + at, min_size(bytes.n - at, CACHED_BYTES));
        call->crc = crc32c_extend(call->crc, piece);
        memcpy(call->bytes->data + call->bytes->size, piece.p, piece.n);
        call->bytes->size += piece.n;
    }
}

enum err store_fail_short(struct store_task *task)
{
    struct store_call *call = &task->call;
    return store_fail(call->reason, ERR_CORRUPT, "%s has fewer than the %" PRId64 " bytes that it should have", call->key,
                      call->position + call->size);
}

enum err store_fail_large(struct store_task *task)
{
    return store_fail(task->call.reason, ERR_LIMIT, "%s has more than %" PRId64 " bytes", task->call.key, task->call.size);
}

enum err store_fail_condition(struct store_task *task)
{
    return store_fail(task->call.reason, ERR_STALE, "%s was not stored: somebody else has written it meanwhile", task->call.key);
}
