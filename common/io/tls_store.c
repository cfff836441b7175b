/* Keystores and truststores. The content tells the format, whatever ssl.keystore.type says: Java's keytool has written PKCS12 into files
 * named .jks for years. No message quotes a file's content or a password. */
#include "common/array.h"
#include "common/crypto/crypto.h"
#include "common/crypto/jks.h"
#include "common/crypto/pem.h"
#include "common/io/tls_internal.h"
#include "common/str.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#define JAVA_TRUSTED_OID "2.16.840.1.113894.746875.1.1" /* the attribute that `keytool -importcert` gives a certificate */
#define STORE_BYTES_MAX (4 << 20) /* the certificates of all public authorities take 200 KB */

LIBRARY_DEFINE(extern, openssl, struct openssl, "libssl.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION), OPENSSL_FUNCTIONS)

const char *openssl_take_error(void)
{
    const char *text = openssl()->ERR_reason_error_string(openssl()->ERR_peek_error());
    openssl()->ERR_clear_error();
    return text ? text : "OpenSSL gives no reason";
}

bool tls_refuse(char reason[static TLS_REASON_MAX], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, TLS_REASON_MAX, format, arguments);
    va_end(arguments);
    return false;
}

struct store_reading {
    const struct openssl *ssl;
    struct tls_store *store;
    const char *kind; /* "keystore" or "truststore" */
    const char *password, *key_password;
    bool wants_key;
    bool borrows_password;        /* `password` is ssl.key.password, because the store's own is not set */
    const char *lacked_algorithm; /* OpenSSL's words, if it has failed for that reason */
    char *reason;
    char where[TLS_REASON_MAX / 2]; /* the setting that is being read */
};

/* ---- formats ---- */

static bool refuse_store_password(const struct store_reading *reading)
{
    return tls_refuse(reading->reason, "%s: ssl.%s.password %s", reading->where, reading->kind,
                      reading->password && !reading->borrows_password ? "does not open it" : "is not set");
}

/* OpenSSL's functions fail alike for a wrong password and for an algorithm that it lacks. Only its errors tell them apart. */
static void note_lacked_algorithm(struct store_reading *reading)
{
    static const char *const words[] = {"unsupported", "unknown cipher", "unknown digest", "unknown pbe"};
    const char *error = openssl_take_error();
    for (size_t i = 0; i < ARRAY_COUNT(words); i++)
        if (strstr(error, words[i])) reading->lacked_algorithm = error;
}

static bool refuse_lacked_algorithm(const struct store_reading *reading)
{
    return tls_refuse(reading->reason,
                      "%s is protected by an algorithm that OpenSSL lacks here (%s). RC2 and DES need its legacy provider: install that, "
                      "or write the file again with AES and HmacSHA256",
                      reading->where, reading->lacked_algorithm);
}

static int give_key_password(char *into, int size, int, void *user)
{
    const struct store_reading *reading = user;
    if (!reading->key_password || strlen(reading->key_password) > (size_t)size) return -1;
    memcpy(into, reading->key_password, strlen(reading->key_password));
    return (int)strlen(reading->key_password);
}

static bool read_pem_certificates(struct store_reading *reading, struct slice pem)
{
    const struct openssl *ssl = reading->ssl;
    BIO *input = ssl->BIO_new_mem_buf(pem.p, (int)pem.n);
    ssl->ERR_clear_error();
    for (X509 *one; (one = ssl->PEM_read_bio_X509_AUX(input, NULL, give_key_password, reading));)
        (void)ssl->OPENSSL_sk_push(reading->store->certificates, one);
    ssl->BIO_free(input);
    unsigned long error = ssl->ERR_peek_error();
    return (ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE) ||
           tls_refuse(reading->reason, "%s: its certificate number %d is damaged", reading->where,
                      ssl->OPENSSL_sk_num(reading->store->certificates) + 1);
}

static bool read_pem_key(struct store_reading *reading, struct slice pem)
{
    const struct openssl *ssl = reading->ssl;
    if (!memmem(pem.p, pem.n, "PRIVATE KEY-----", strlen("PRIVATE KEY-----")))
        return tls_refuse(reading->reason, "%s has no private key: put the key and its certificates into it", reading->where);
    BIO *input = ssl->BIO_new_mem_buf(pem.p, (int)pem.n);
    reading->store->key = ssl->PEM_read_bio_PrivateKey(input, NULL, give_key_password, reading);
    ssl->BIO_free(input);
    if (reading->store->key) return true;
    bool is_encrypted = memmem(pem.p, pem.n, "ENCRYPTED", strlen("ENCRYPTED")) != NULL;
    return tls_refuse(reading->reason, "%s: %s", reading->where,
                      !is_encrypted           ? "the private key is damaged, or of a kind that OpenSSL does not know"
                      : reading->key_password ? "ssl.key.password does not open the private key"
                                              : "the private key is encrypted: set ssl.key.password");
}

static bool read_pem_text(struct store_reading *reading, struct slice text, bool has_key, bool has_certificates)
{
    LOCAL_WRITER(pem, text.n);
    bool is_read =
        pem_normalize(text, &pem) > 0 ||
        tls_refuse(reading->reason, "%s is neither JKS, PKCS12 nor PEM, which has -----BEGIN and -----END lines", reading->where);
    if (is_read && has_key) is_read = read_pem_key(reading, writer_slice(&pem));
    if (is_read && has_certificates) is_read = read_pem_certificates(reading, writer_slice(&pem));
    return is_read;
}

/* PKCS12_parse() would refuse three kinds of files that Java loads: one without a MAC if a password is set, one whose key has a password
 * of its own, and a truststore with a MAC if no password is set. */
struct pkcs12_reading {
    struct store_reading *reading;
    const char *password; /* OpenSSL tells an empty one from none */
    bool has_key, is_key_open;
    OPENSSL_STACK *issuers; /* the certificates that are neither a key's own nor marked as trusted */
};

/* Returns whether the key could be decrypted. */
static bool take_pkcs12_key(struct store_reading *reading, const char *store_password, const PKCS12_SAFEBAG *bag)
{
    const struct openssl *ssl = reading->ssl;
    const PKCS8_PRIV_KEY_INFO *plain = ssl->PKCS12_SAFEBAG_get0_p8inf(bag);
    PKCS8_PRIV_KEY_INFO *opened = plain ? NULL : ssl->PKCS12_decrypt_skey(bag, store_password, -1);
    if (!plain && !opened && reading->key_password) opened = ssl->PKCS12_decrypt_skey(bag, reading->key_password, -1);
    bool is_open = plain || opened;
    if (is_open)
        reading->store->key = ssl->EVP_PKCS82PKEY(plain ? plain : opened);
    else
        note_lacked_algorithm(reading);
    ssl->PKCS8_PRIV_KEY_INFO_free(opened);
    return is_open;
}

static void take_pkcs12_certificate(struct pkcs12_reading *file, const PKCS12_SAFEBAG *bag)
{
    const struct openssl *ssl = file->reading->ssl;
    ASN1_OBJECT *mark = ssl->OBJ_txt2obj(JAVA_TRUSTED_OID, 1);
    bool is_trusted = ssl->PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) ||
                      ssl->X509at_get_attr_by_OBJ(ssl->PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
    X509 *one = ssl->PKCS12_SAFEBAG_get1_cert(bag);
    if (one) (void)ssl->OPENSSL_sk_push(is_trusted ? file->reading->store->certificates : file->issuers, one);
    ssl->ASN1_OBJECT_free(mark);
}

/* NOLINTNEXTLINE(misc-no-recursion): OpenSSL's parser limits how deep bags are nested */
static void take_pkcs12_bags(struct pkcs12_reading *file, const OPENSSL_STACK *bags)
{
    struct store_reading *reading = file->reading;
    const struct openssl *ssl = reading->ssl;
    for (int i = 0; i < ssl->OPENSSL_sk_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = ssl->OPENSSL_sk_value(bags, i);
        int type = ssl->PKCS12_SAFEBAG_get_nid(bag);
        if (type == NID_certBag) take_pkcs12_certificate(file, bag);
        if (type == NID_safeContentsBag) take_pkcs12_bags(file, (const OPENSSL_STACK *)ssl->PKCS12_SAFEBAG_get0_safes(bag));
        if (file->has_key || (type != NID_keyBag && type != NID_pkcs8ShroudedKeyBag)) continue;
        file->has_key = true;
        if (reading->wants_key) file->is_key_open = take_pkcs12_key(reading, file->password, bag);
    }
}

/* False: a part cannot be decrypted or parsed. */
static bool take_pkcs12_safes(struct pkcs12_reading *file, const PKCS12 *whole)
{
    const struct openssl *ssl = file->reading->ssl;
    OPENSSL_STACK *safes = (OPENSSL_STACK *)ssl->PKCS12_unpack_authsafes(whole);
    bool is_read = safes != NULL;
    for (PKCS7 *safe; (safe = ssl->OPENSSL_sk_delete(safes, 0)); ssl->PKCS7_free(safe)) {
        int type = ssl->OBJ_obj2nid(safe->type);
        if (type != NID_pkcs7_data && type != NID_pkcs7_encrypted) continue;
        OPENSSL_STACK *bags = (OPENSSL_STACK *)(type == NID_pkcs7_data ? ssl->PKCS12_unpack_p7data(safe)
                                                                       : ssl->PKCS12_unpack_p7encdata(safe, file->password, -1));
        is_read &= bags != NULL;
        if (!bags) note_lacked_algorithm(file->reading);
        take_pkcs12_bags(file, bags);
        for (PKCS12_SAFEBAG *bag; (bag = ssl->OPENSSL_sk_delete(bags, 0));) ssl->PKCS12_SAFEBAG_free(bag);
        ssl->OPENSSL_sk_free(bags);
    }
    ssl->OPENSSL_sk_free(safes);
    return is_read;
}

static bool check_pkcs12_mac(struct pkcs12_reading *file, PKCS12 *whole)
{
    const struct openssl *ssl = file->reading->ssl;
    if (!ssl->PKCS12_mac_present(whole) || ssl->PKCS12_verify_mac(whole, file->password, -1) == 1) return true;
    if (file->password && *file->password) return false;
    file->password = file->password ? NULL : "";
    return ssl->PKCS12_verify_mac(whole, file->password, -1) == 1;
}

/* Without a password, Java takes the certificates of a truststore that are not encrypted, and does not check the MAC. */
static bool open_pkcs12(struct pkcs12_reading *file, PKCS12 *whole)
{
    struct store_reading *reading = file->reading;
    const struct openssl *ssl = reading->ssl;
    bool is_lenient = !reading->password && !reading->wants_key, has_right_mac = check_pkcs12_mac(file, whole);
    note_lacked_algorithm(reading);
    if ((has_right_mac || is_lenient) && take_pkcs12_safes(file, whole)) return true;
    if (reading->lacked_algorithm && (has_right_mac || !is_lenient)) return refuse_lacked_algorithm(reading);
    if (is_lenient && ssl->OPENSSL_sk_num(reading->store->certificates) > 0) return true;
    if (!has_right_mac || !ssl->PKCS12_mac_present(whole)) return refuse_store_password(reading);
    return tls_refuse(reading->reason, "%s: the password is right, but a part of the file is damaged or has another one", reading->where);
}

/* Java trusts the certificate of each key, and those that were imported as trusted. The issuers of a key's certificate are not trusted, or
 * every other customer of those authorities would get in. */
static bool read_pkcs12(struct store_reading *reading, PKCS12 *whole)
{
    const struct openssl *ssl = reading->ssl;
    struct pkcs12_reading file = {.reading = reading, .password = reading->password, .issuers = ssl->OPENSSL_sk_new_null()};
    bool is_open = open_pkcs12(&file, whole);
    bool takes_issuers = reading->wants_key || !file.has_key;
    for (X509 *one; (one = ssl->OPENSSL_sk_delete(file.issuers, 0));)
        if (!takes_issuers || !ssl->OPENSSL_sk_push(reading->store->certificates, one)) ssl->X509_free(one);
    ssl->OPENSSL_sk_free(file.issuers);
    if (!is_open || !reading->wants_key || reading->store->key) return is_open;
    if (!file.has_key) return tls_refuse(reading->reason, "%s has no private key: is it the truststore?", reading->where);
    if (file.is_key_open) return tls_refuse(reading->reason, "%s has a kind of key that OpenSSL does not know", reading->where);
    if (reading->lacked_algorithm) return refuse_lacked_algorithm(reading);
    if (!reading->password) return refuse_store_password(reading);
    return tls_refuse(reading->reason, "%s: its private key has another password: correct ssl.key.password", reading->where);
}

static bool take_jks_certificates(struct store_reading *reading, const struct jks_entry *entry, size_t count_max)
{
    for (size_t i = 0; i < entry->certificate_count && i < count_max; i++) {
        struct slice der = entry->certificates[i];
        X509 *one = reading->ssl->d2i_X509(NULL, &der.p, (long)der.n);
        if (!one) return tls_refuse(reading->reason, "%s has a damaged certificate", reading->where);
        (void)reading->ssl->OPENSSL_sk_push(reading->store->certificates, one);
    }
    return true;
}

static bool take_jks_key(struct store_reading *reading, const struct jks_entry *entry, struct arena *arena)
{
    while (entry && slice_is_null(entry->protected_key)) entry = entry->next;
    if (!entry) return tls_refuse(reading->reason, "%s has no private key: is it the truststore?", reading->where);
    if (!reading->key_password) return tls_refuse(reading->reason, "%s: ssl.keystore.password is not set", reading->where);
    struct slice der = jks_open_key(entry, reading->key_password, arena);
    if (der.n == 0)
        return tls_refuse(reading->reason, "%s: its private key has another password: correct ssl.key.password", reading->where);
    reading->store->key = reading->ssl->d2i_AutoPrivateKey(NULL, &der.p, (long)der.n);
    if (!reading->store->key) return tls_refuse(reading->reason, "%s has a kind of key that OpenSSL does not know", reading->where);
    return take_jks_certificates(reading, entry, SIZE_MAX);
}

/* As with PKCS12, the issuers in a key's chain are not trusted. */
static bool read_jks(struct store_reading *reading, struct slice file)
{
    struct jks_entry *entry = NULL;
    LOCAL_ARENA(arena, SIZE_MAX);
    bool is_read = jks_parse(file, &arena, &entry) ||
                   tls_refuse(reading->reason, "%s is a damaged JKS file: was it cut short, or copied as text?", reading->where);
    if (is_read && reading->password && !jks_has_password(file, reading->password)) is_read = refuse_store_password(reading);
    if (is_read && reading->wants_key) is_read = take_jks_key(reading, entry, &arena);
    for (; is_read && !reading->wants_key && entry; entry = entry->next) is_read = take_jks_certificates(reading, entry, 1);
    return is_read;
}

/* A PKCS12 file is a sequence whose first member is the version, 3. */
static bool begins_like_pkcs12(struct slice bytes)
{
    size_t at = bytes.n > 1 && bytes.p[0] == 0x30 && bytes.p[1] >= 0x80 ? 2u + (bytes.p[1] & 0x7fu) : bytes.n;
    return at + 3 <= bytes.n && memcmp(bytes.p + at, "\x02\x01\x03", 3) == 0;
}

static bool read_store_bytes(struct store_reading *reading, const char *path, struct slice bytes)
{
    const struct openssl *ssl = reading->ssl;
    if (jks_has_magic(bytes)) return read_jks(reading, bytes);
    if (str_begins_with(bytes, "\xce\xce\xce\xce"))
        return tls_refuse(reading->reason,
                          "ssl.%s.location is in Java's JCEKS format. Convert it, and name the new file: keytool -importkeystore "
                          "-srckeystore %s -destkeystore %s.p12 -deststoretype PKCS12",
                          reading->kind, path, path);
    const uint8_t *at = bytes.p;
    PKCS12 *file = ssl->d2i_PKCS12(NULL, &at, (long)bytes.n);
    if (file) {
        bool is_read = read_pkcs12(reading, file);
        ssl->PKCS12_free(file);
        return is_read;
    }
    if (begins_like_pkcs12(bytes))
        return tls_refuse(reading->reason, "%s is a damaged PKCS12 file: was it cut short, or copied as text?", reading->where);
    at = bytes.p;
    X509 *der = reading->wants_key ? NULL : ssl->d2i_X509(NULL, &at, (long)bytes.n);
    return der ? ssl->OPENSSL_sk_push(reading->store->certificates, der) > 0 : read_pem_text(reading, bytes, reading->wants_key, true);
}

/* ---- files ---- */

/* Does not block on a FIFO or a device: an administrator of the cluster can name any path. */
static struct buf *load_store_file(struct store_reading *reading, const char *path)
{
    struct stat status;
    struct buf *bytes = NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &status) != 0) {
        (void)tls_refuse(reading->reason, "%s cannot be read: %s", reading->where, err_text(err_of_errno(errno)));
    } else if (!S_ISREG(status.st_mode) || status.st_size == 0 || status.st_size > STORE_BYTES_MAX) {
        (void)tls_refuse(reading->reason, "%s must be a file of 1 byte to %d MB", reading->where, STORE_BYTES_MAX >> 20);
    } else {
        bytes = buf_create((size_t)status.st_size);
        for (ssize_t got; (got = read(fd, bytes->data + bytes->size, bytes->capacity - bytes->size)) > 0;) bytes->size += (size_t)got;
    }
    if (fd >= 0) close(fd);
    return bytes;
}

static bool read_tls_store_file(struct store_reading *reading, const char *path)
{
    (void)snprintf(reading->where, sizeof reading->where, "ssl.%s.location=%s", reading->kind, path);
    struct buf *bytes = load_store_file(reading, path);
    bool is_read = bytes && read_store_bytes(reading, path, buf_slice(bytes));
    buf_unref(bytes);
    return is_read;
}

static bool read_keystore_part(struct store_reading *reading, const char *directory, bool is_key)
{
    const char *name = is_key ? TLS_DIRECTORY_KEY : TLS_DIRECTORY_CHAIN;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s%s", directory, name);
    (void)snprintf(reading->where, sizeof reading->where, "ssl.keystore.location is a directory, and %s%s", directory, name);
    struct buf *bytes = load_store_file(reading, path);
    bool is_read = bytes && read_pem_text(reading, buf_slice(bytes), is_key, !is_key);
    buf_unref(bytes);
    return is_read;
}

static bool read_keystore_path(struct store_reading *reading, const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISDIR(status.st_mode)) return read_tls_store_file(reading, path);
    return read_keystore_part(reading, path, true) && read_keystore_part(reading, path, false);
}

static bool read_store_value(struct store_reading *reading, const char *setting, const char *text, bool is_key)
{
    (void)snprintf(reading->where, sizeof reading->where, "%s", setting);
    return read_pem_text(reading, slice_str(text), is_key, !is_key);
}

/* ---- stores ---- */

/* Keeps the key's certificate and its issuers, in that order. A store may hold them in any order, and others, too. */
static bool order_own_chain(struct store_reading *reading)
{
    const struct openssl *ssl = reading->ssl;
    OPENSSL_STACK *all = reading->store->certificates;
    int kept = 0;
    for (int i = 0; i < ssl->OPENSSL_sk_num(all); i++) {
        X509 *one = ssl->OPENSSL_sk_value(all, i), *last = kept ? ssl->OPENSSL_sk_value(all, kept - 1) : NULL;
        if (last ? ssl->X509_check_issued(one, last) != X509_V_OK : ssl->X509_check_private_key(one, reading->store->key) != 1) continue;
        (void)ssl->OPENSSL_sk_insert(all, ssl->OPENSSL_sk_delete(all, i), kept);
        i = kept++;
        if (ssl->X509_check_issued(one, one) == X509_V_OK) break;
    }
    while (ssl->OPENSSL_sk_num(all) > kept) ssl->X509_free(ssl->OPENSSL_sk_delete(all, kept));
    return kept > 0 || tls_refuse(reading->reason, "%s has no certificate that belongs to the private key", reading->where);
}

static bool read_own_store(struct store_reading *reading, const char *const *texts)
{
    const char *path = texts[TLS_KEYSTORE_LOCATION], *key = texts[TLS_KEYSTORE_KEY], *chain = texts[TLS_KEYSTORE_CERTIFICATE_CHAIN];
    if (path && (key || chain)) return tls_refuse(reading->reason, "set ssl.keystore.location or ssl.keystore.key, not both");
    if (!key != !chain) return tls_refuse(reading->reason, "ssl.keystore.key and ssl.keystore.certificate.chain belong together: set both");
    if (path) return read_keystore_path(reading, path) && order_own_chain(reading);
    return !key || (read_store_value(reading, "ssl.keystore.key", key, true) &&
                    read_store_value(reading, "ssl.keystore.certificate.chain", chain, false) && order_own_chain(reading));
}

static bool read_trusted_store(struct store_reading *reading, const char *const *texts)
{
    const char *path = texts[TLS_TRUSTSTORE_LOCATION], *value = texts[TLS_TRUSTSTORE_CERTIFICATES];
    if (path && value) return tls_refuse(reading->reason, "set ssl.truststore.location or ssl.truststore.certificates, not both");
    if (!path && !value) return true;
    if (!(path ? read_tls_store_file(reading, path) : read_store_value(reading, "ssl.truststore.certificates", value, false))) return false;
    return reading->ssl->OPENSSL_sk_num(reading->store->certificates) > 0 ||
           tls_refuse(reading->reason, "%s has no certificate", reading->where);
}

static bool read_store_once(struct store_reading *reading, const struct tls_options *options)
{
    reading->store->certificates = reading->ssl->OPENSSL_sk_new_null();
    reading->lacked_algorithm = NULL;
    reading->ssl->ERR_clear_error();
    bool is_read = reading->wants_key ? read_own_store(reading, options->texts) : read_trusted_store(reading, options->texts);
    reading->ssl->ERR_clear_error();
    return is_read;
}

/* Java 8 and OpenSSL 1 protect files with RC2 or DES, which OpenSSL 3 has only in its legacy provider. */
static bool read_any_store(struct store_reading *reading, const struct tls_options *options, char *reason)
{
    reading->reason = reason;
    *reading->store = (struct tls_store){0};
    reading->ssl = crypto_load() ? openssl() : NULL; /* libcrypto first, so that it starts with our options */
    if (!reading->ssl) return tls_refuse(reading->reason, CRYPTO_MISSING);
    if (read_store_once(reading, options)) return true;
    if (!reading->password && !reading->key_password && !reading->lacked_algorithm) return false;
    tls_store_deinit(reading->store);
    (void)reading->ssl->OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    return read_store_once(reading, options);
}

bool tls_store_read_own(const struct tls_options *options, struct tls_store *store, char reason[static TLS_REASON_MAX])
{
    const char *password = options->texts[TLS_KEYSTORE_PASSWORD], *key_password = options->texts[TLS_KEY_PASSWORD];
    struct store_reading reading = {.store = store,
                                    .kind = "keystore",
                                    .password = password ? password : key_password,
                                    .key_password = key_password ? key_password : password,
                                    .borrows_password = !password,
                                    .wants_key = true};
    return read_any_store(&reading, options, reason);
}

bool tls_store_read_trusted(const struct tls_options *options, struct tls_store *store, char reason[static TLS_REASON_MAX])
{
    struct store_reading reading = {.store = store, .kind = "truststore", .password = options->texts[TLS_TRUSTSTORE_PASSWORD]};
    return read_any_store(&reading, options, reason);
}

void tls_store_deinit(struct tls_store *store)
{
    if (!store->certificates) return;
    const struct openssl *ssl = openssl();
    for (X509 *one; (one = ssl->OPENSSL_sk_delete(store->certificates, 0));) ssl->X509_free(one);
    ssl->OPENSSL_sk_free(store->certificates);
    ssl->EVP_PKEY_free(store->key);
    *store = (struct tls_store){0};
}

/* ---- for other libraries ---- */

static char *store_as_pem(const struct tls_store *store, bool is_key)
{
    const struct openssl *ssl = openssl();
    BIO *output = ssl->BIO_new(ssl->BIO_s_mem());
    char *text = NULL;
    if (is_key && store->key) (void)ssl->PEM_write_bio_PrivateKey(output, store->key, NULL, NULL, 0, NULL, NULL);
    for (int i = 0; !is_key && i < ssl->OPENSSL_sk_num(store->certificates); i++)
        (void)ssl->PEM_write_bio_X509(output, ssl->OPENSSL_sk_value(store->certificates, i));
    long size = ssl->BIO_ctrl(output, BIO_CTRL_INFO, 0, &text);
    text = size > 0 ? mem_strndup(text, (size_t)size) : NULL;
    ssl->BIO_free(output);
    return text;
}

bool io_tls_export(const struct tls_options *options, struct tls_pem *pem, char reason[static TLS_REASON_MAX])
{
    struct tls_store own = {0}, trusted = {0};
    bool is_read = tls_store_read_own(options, &own, reason) && tls_store_read_trusted(options, &trusted, reason);
    *pem = (struct tls_pem){0};
    if (is_read) *pem = (struct tls_pem){store_as_pem(&own, true), store_as_pem(&own, false), store_as_pem(&trusted, false)};
    tls_store_deinit(&own);
    tls_store_deinit(&trusted);
    return is_read;
}

void tls_pem_deinit(struct tls_pem *pem)
{
    mem_free(pem->key);
    mem_free(pem->chain);
    mem_free(pem->trusted);
}
