#include "common/crypto/pem.h"

#include "common/charset.h"
#include "common/str.h"

#define PEM_LINE_BYTES 64

/* Cuts off and returns what stands before `mark`, and drops the mark. Null: there is no such mark. */
static struct slice take_until_mark(struct slice *rest, const char *mark)
{
    size_t size = strlen(mark);
    for (size_t i = 0; i + size <= rest->n; i++) {
        if (memcmp(rest->p + i, mark, size) != 0) continue;
        struct slice before = slice_make(rest->p, i);
        *rest = slice_make(rest->p + i + size, rest->n - i - size);
        return before;
    }
    return SLICE_NULL;
}

static void write_pem_line(struct writer *out, const char *before, struct slice text, const char *behind)
{
    writer_bytes(out, slice_str(before));
    writer_bytes(out, text);
    writer_bytes(out, slice_str(behind));
}

/* Keys that are encrypted in OpenSSL's traditional way begin with two header lines. */
static void take_pem_headers(struct slice *body, struct writer *out)
{
    size_t size = 0;
    if (slice_is_null(take_until_mark(body, "DEK-Info:"))) return;
    *body = str_trim(*body);
    while (size < body->n && body->p[size] > ' ') size++;
    write_pem_line(out, "Proc-Type: 4,ENCRYPTED\nDEK-Info: ", slice_make(body->p, size), "\n\n");
    *body = slice_make(body->p + size, body->n - size);
}

static void write_pem_block(struct slice label, struct slice body, struct writer *out)
{
    size_t count = 0;
    write_pem_line(out, "-----BEGIN ", label, "-----\n");
    take_pem_headers(&body, out);
    for (size_t i = 0; i < body.n; i++) {
        if (body.p[i] <= ' ' || body.p[i] > '~') continue;
        writer_u8(out, body.p[i]);
        if (++count % PEM_LINE_BYTES == 0) writer_u8(out, '\n');
    }
    write_pem_line(out, count % PEM_LINE_BYTES ? "\n-----END " : "-----END ", label, "-----\n");
}

size_t pem_normalize(struct slice text, struct writer *out)
{
    size_t count = 0;
    LOCAL_WRITER(decoded, text.n);
    (void)charset_decode(text, &decoded);
    for (struct slice rest = writer_slice(&decoded); !slice_is_null(take_until_mark(&rest, "-----BEGIN ")); count++) {
        struct slice label = take_until_mark(&rest, "-----"), body = take_until_mark(&rest, "-----END ");
        if (slice_is_null(label) || slice_is_null(body)) break;
        write_pem_block(label, body, out);
    }
    return count;
}
