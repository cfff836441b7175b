/* The subject of a certificate, byte for byte as Java's X500Principal writes it (RFC 2253). ACLs and mapping rules that were made for
 * Kafka name principals in that form. */
#include "common/io/tls_internal.h"
#include "common/writer.h"

#define SUBJECT_BYTES_MAX 4096

static const char *attribute_keyword(int nid)
{
    switch (nid) {
    case NID_commonName: return "CN";
    case NID_localityName: return "L";
    case NID_stateOrProvinceName: return "ST";
    case NID_organizationName: return "O";
    case NID_organizationalUnitName: return "OU";
    case NID_countryName: return "C";
    case NID_streetAddress: return "STREET";
    case NID_domainComponent: return "DC";
    case NID_userId: return "UID";
    default: return NULL;
    }
}

static bool is_subject_blank(uint8_t c) { return c == ' ' || c == '\r'; }

/* Without the escapes a common name like "a,OU=admin" would read as two attributes. */
static void write_escaped_attribute(struct writer *out, struct slice text)
{
    size_t first = 0, end = text.n;
    while (first < end && is_subject_blank(text.p[first])) first++;
    while (end > first && is_subject_blank(text.p[end - 1])) end--;
    for (size_t i = 0; i < text.n; i++) {
        if (i < first || i >= end || strchr(",=+<>#;\"\\", text.p[i])) writer_u8(out, '\\');
        writer_bytes(out, text.p[i] ? slice_make(text.p + i, 1) : SLICE_LITERAL("00"));
    }
}

static void write_hex_attribute(struct writer *out, struct slice der)
{
    writer_u8(out, '#');
    for (size_t i = 0; i < 2 * der.n; i++) writer_u8(out, (uint8_t) "0123456789abcdef"[der.p[i / 2] >> (i % 2 ? 0 : 4) & 15]);
}

static void write_subject_attribute(struct writer *out, const X509_NAME_ENTRY *entry)
{
    const struct openssl *ssl = openssl();
    const ASN1_OBJECT *type = ssl->X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = ssl->X509_NAME_ENTRY_get_data(entry);
    const char *keyword = attribute_keyword(ssl->OBJ_obj2nid(type));
    uint8_t *bytes = NULL;
    char number[128] = "";
    if (!keyword) (void)ssl->OBJ_obj2txt(number, sizeof number, type, 1);
    writer_bytes(out, slice_str(keyword ? keyword : number));
    writer_u8(out, '=');
    int size = keyword ? ssl->ASN1_STRING_to_UTF8(&bytes, value) : -1;
    if (size >= 0)
        write_escaped_attribute(out, slice_make(bytes, (size_t)size));
    else if ((size = ssl->i2d_ASN1_PRINTABLE(value, &bytes)) > 0)
        write_hex_attribute(out, slice_make(bytes, (size_t)size));
    ssl->CRYPTO_free(bytes, "", 0);
}

char *tls_subject_of(const X509 *certificate)
{
    const struct openssl *ssl = openssl();
    const X509_NAME *name = ssl->X509_get_subject_name(certificate);
    LOCAL_WRITER(out, 128);
    /* The parts stand in reverse order. The attributes of one part keep theirs, and are joined by a plus. */
    for (int end = ssl->X509_NAME_entry_count(name), first = end; end > 0; end = first) {
        int part = ssl->X509_NAME_ENTRY_set(ssl->X509_NAME_get_entry(name, end - 1));
        while (first > 0 && ssl->X509_NAME_ENTRY_set(ssl->X509_NAME_get_entry(name, first - 1)) == part) first--;
        for (int i = first; i < end; i++) {
            if (writer_size(&out) > 0) writer_u8(&out, i == first ? ',' : '+');
            write_subject_attribute(&out, ssl->X509_NAME_get_entry(name, i));
        }
    }
    ssl->ERR_clear_error();
    struct slice text = writer_slice(&out);
    return text.n <= SUBJECT_BYTES_MAX ? mem_strndup((const char *)text.p, text.n) : NULL;
}
