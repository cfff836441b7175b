#include "common/crypto/jks.h"

#include "common/charset.h"
#include "common/crypto/crypto.h"
#include "common/reader.h"
#include "common/writer.h"

#define JKS_MAGIC     0xfeedfeedU
#define JKS_CHAIN_MAX 100
#define SHA1_BYTES    ((size_t)20)
#define CHECKSUM_SALT "Mighty Aphrodite"

enum jks_tag { JKS_PRIVATE_KEY = 1, JKS_TRUSTED_CERTIFICATE = 2 };
enum der_tag { DER_OCTET_STRING = 0x04, DER_SEQUENCE = 0x30 };

bool jks_has_magic(struct slice file)
{
    struct reader r = reader_make(file);
    return reader_u32(&r) == JKS_MAGIC;
}

static struct jks_entry *read_jks_entry(struct reader *r, uint32_t version, struct arena *arena)
{
    struct jks_entry *entry = arena_alloc(arena, sizeof *entry);
    uint32_t tag = reader_u32(r);
    (void)reader_bytes(r, reader_u16(r)); /* the alias */
    (void)reader_i64(r);                  /* the time of its creation */
    if (tag == JKS_PRIVATE_KEY) entry->protected_key = reader_bytes(r, reader_u32(r));
    uint32_t count = tag == JKS_PRIVATE_KEY ? reader_u32(r) : 1;
    if ((tag != JKS_PRIVATE_KEY && tag != JKS_TRUSTED_CERTIFICATE) || count > JKS_CHAIN_MAX) reader_fail(r);
    if (!reader_ok(r)) return entry;
    entry->certificates = arena_calloc(arena, count, sizeof *entry->certificates);
    while (entry->certificate_count < count) {
        if (version > 1) (void)reader_bytes(r, reader_u16(r)); /* "X.509" */
        entry->certificates[entry->certificate_count++] = reader_bytes(r, reader_u32(r));
    }
    return entry;
}

bool jks_parse(struct slice file, struct arena *arena, struct jks_entry **entries)
{
    struct reader r = reader_make(file);
    uint32_t magic = reader_u32(&r), version = reader_u32(&r), count = reader_u32(&r);
    if (magic != JKS_MAGIC || version < 1 || version > 2) reader_fail(&r);
    for (*entries = NULL; reader_ok(&r) && count > 0; count--, entries = &(*entries)->next) *entries = read_jks_entry(&r, version, arena);
    (void)reader_bytes(&r, SHA1_BYTES);
    return reader_done(&r);
}

static void write_utf16(struct writer *w, struct slice text)
{
    for (size_t at = 0; at < text.n;) {
        size_t size = charset_utf8_size(text.p + at, text.n - at);
        uint32_t code = text.p[at++] & (size > 1 ? 0x7fU >> size : 0xffU);
        for (size_t i = 1; i < size; i++) code = code << 6 | (text.p[at++] & 0x3fU);
        if (code > UINT16_MAX) writer_i16(w, (int16_t)(0xd800 + ((code - 0x10000) >> 10)));
        writer_i16(w, (int16_t)(code > UINT16_MAX ? 0xdc00 + (code & 0x3ff) : code));
    }
}

static struct digest hash_with_password(const char *password, const char *salt, struct slice bytes)
{
    LOCAL_WRITER(w, bytes.n + 64);
    write_utf16(&w, slice_str(password));
    writer_bytes(&w, slice_str(salt));
    writer_bytes(&w, bytes);
    return crypto_sha1(writer_slice(&w));
}

bool jks_has_password(struct slice file, const char *password)
{
    struct digest digest = hash_with_password(password, CHECKSUM_SALT, slice_make(file.p, file.n - SHA1_BYTES));
    return secret_equal(digest_slice(&digest), slice_make(file.p + file.n - SHA1_BYTES, SHA1_BYTES));
}

static struct slice read_der_value(struct reader *r, enum der_tag tag)
{
    uint8_t found = reader_u8(r), length = reader_u8(r);
    if (found != tag || length == 0x80 || length > 0x84) return SLICE_NULL;
    return reader_bytes(r, length < 0x80 ? length : (size_t)reader_big_endian(r, length & 0x7fU));
}

/* An EncryptedPrivateKeyInfo holds a salt, the masked key and its hash. Each block of the mask is the hash of the block before it. */
struct slice jks_open_key(const struct jks_entry *entry, const char *password, struct arena *arena)
{
    struct reader r = reader_make(entry->protected_key);
    r = reader_make(read_der_value(&r, DER_SEQUENCE));
    (void)read_der_value(&r, DER_SEQUENCE); /* the algorithm, of which JKS has only one */
    struct slice sealed = read_der_value(&r, DER_OCTET_STRING);
    if (sealed.n <= 2 * SHA1_BYTES) return SLICE_NULL;
    size_t size = sealed.n - 2 * SHA1_BYTES;
    uint8_t *key = arena_alloc(arena, size);
    struct digest mask = {.size = SHA1_BYTES};
    memcpy(mask.bytes, sealed.p, SHA1_BYTES);
    for (size_t i = 0; i < size; i++) {
        if (i % SHA1_BYTES == 0) mask = hash_with_password(password, "", digest_slice(&mask));
        key[i] = sealed.p[SHA1_BYTES + i] ^ mask.bytes[i % SHA1_BYTES];
    }
    struct digest check = hash_with_password(password, "", slice_make(key, size));
    return secret_equal(digest_slice(&check), slice_make(sealed.p + SHA1_BYTES + size, SHA1_BYTES)) ? slice_make(key, size) : SLICE_NULL;
}
