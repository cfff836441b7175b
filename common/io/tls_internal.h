/* What the files for TLS share.
 *
 *   tls_store.c      reads keystores and truststores
 *   tls_context.c    turns options into OpenSSL's context, and renews it when files or options change
 *   tls_handshake.c  the beginning of a stream
 *   tls_stream.c     its bytes from then on
 *   tls_subject.c    the name in a certificate */
#ifndef SKIFF_COMMON_IO_TLS_INTERNAL_H
#define SKIFF_COMMON_IO_TLS_INTERNAL_H

#include "common/io/io_internal.h"
#include "common/library.h"

#define OPENSSL_API_COMPAT 30000 /* OpenSSL 4 deprecates SSL_set1_host() */
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

/* clang-format off */
#define OPENSSL_FUNCTIONS(F) \
    F(ASN1_STRING_get0_data) F(ASN1_STRING_length) F(ASN1_STRING_to_UTF8) F(ASN1_TIME_to_tm) F(BIO_ctrl) F(BIO_free) F(BIO_get_data) \
    F(BIO_meth_free) F(BIO_meth_new) F(BIO_meth_set_ctrl) F(BIO_meth_set_write) F(BIO_new) F(BIO_new_mem_buf) F(BIO_s_mem) F(BIO_set_data) \
    F(BIO_set_init) F(BIO_set_flags) F(BIO_clear_flags) F(BIO_meth_set_read) \
    F(CRYPTO_free) F(ERR_clear_error) F(ERR_peek_error) F(ERR_reason_error_string) F(EVP_PKEY_free) F(GENERAL_NAMES_free) \
    F(GENERAL_NAME_cmp) F(OBJ_obj2nid) F(OBJ_obj2txt) F(OPENSSL_cipher_name) F(OPENSSL_sk_delete) F(OPENSSL_sk_free) F(OPENSSL_sk_insert) \
    F(OPENSSL_sk_new_null) F(OPENSSL_sk_num) F(OPENSSL_sk_push) F(OPENSSL_sk_value) F(OSSL_PROVIDER_try_load) F(PEM_read_bio_PrivateKey) \
    F(PEM_read_bio_X509_AUX) F(PEM_write_bio_PrivateKey) F(PEM_write_bio_X509) F(PKCS12_free) F(SSL_CTX_add_client_CA) \
    F(SSL_CTX_ctrl) F(SSL_CTX_free) F(SSL_CTX_get0_certificate) F(SSL_CTX_get0_param) F(SSL_CTX_get_cert_store) F(SSL_CTX_new) \
    F(SSL_CTX_get0_privatekey) \
    F(SSL_CTX_set_cipher_list) F(SSL_CTX_set_ciphersuites) F(SSL_CTX_set_default_verify_paths) F(SSL_CTX_set_num_tickets) \
    F(SSL_CTX_set_options) F(SSL_CTX_set_session_id_context) F(SSL_CTX_set_verify) F(SSL_CTX_use_PrivateKey) F(SSL_CTX_use_certificate) \
    F(SSL_ctrl) F(SSL_do_handshake) F(SSL_free) F(SSL_get0_peer_certificate) F(SSL_get_error) F(SSL_get_rbio) F(SSL_get_verify_result) \
    F(SSL_get_wbio) F(SSL_has_pending) F(SSL_new) F(SSL_read) F(SSL_set0_wbio) F(SSL_set1_host) F(SSL_set_accept_state) \
    F(SSL_set_connect_state) F(SSL_set0_rbio) F(SSL_set_fd) F(SSL_shutdown) F(SSL_write) \
    F(TLS_method) F(X509_NAME_ENTRY_get_data) F(X509_NAME_ENTRY_get_object) F(X509_NAME_ENTRY_set) F(X509_NAME_cmp) \
    F(X509_NAME_entry_count) F(X509_NAME_get_entry) F(X509_STORE_add_cert) F(X509_VERIFY_PARAM_set_flags) F(X509_check_issued) \
    F(X509_check_private_key) F(X509_free) F(X509_get0_notAfter) F(X509_get_ext_d2i) F(X509_get_subject_name) \
    F(X509_verify_cert_error_string) F(d2i_PKCS12) F(d2i_X509) F(i2d_ASN1_PRINTABLE) F(SSL_set_msg_callback) F(SSL_set_shutdown) F(X509_check_purpose) \
    F(ASN1_OBJECT_free) F(EVP_PKEY_get_bits) F(OBJ_txt2obj) F(PKCS12_SAFEBAG_free) F(PKCS12_SAFEBAG_get0_attr) F(PKCS12_SAFEBAG_get0_attrs) \
    F(PKCS12_SAFEBAG_get1_cert) F(PKCS12_unpack_authsafes) F(PKCS12_unpack_p7data) F(PKCS12_unpack_p7encdata) F(PKCS7_free) \
    F(X509_STORE_CTX_get_current_cert) F(X509_STORE_CTX_get_error) F(X509_STORE_CTX_get_error_depth) F(X509_STORE_CTX_get_num_untrusted) \
    F(X509_STORE_CTX_set_error) F(X509_get0_pubkey) F(X509at_get_attr_by_OBJ) F(X509_check_host) F(X509_check_ip_asc) F(d2i_AutoPrivateKey) \
    F(EVP_PKCS82PKEY) F(PKCS12_SAFEBAG_get0_p8inf) F(PKCS12_SAFEBAG_get0_safes) F(PKCS12_SAFEBAG_get_nid) F(PKCS12_decrypt_skey) \
    F(PKCS12_mac_present) F(PKCS12_verify_mac) F(PKCS8_PRIV_KEY_INFO_free) \
    F(SSL_CTX_set_session_ticket_cb) F(SSL_SESSION_get0_peer) F(ASN1_TIME_cmp_time_t) \
    F(X509_STORE_CTX_new) F(X509_STORE_CTX_init) F(X509_STORE_CTX_set_purpose) F(X509_STORE_CTX_set_flags) F(X509_STORE_CTX_free) \
    F(X509_STORE_CTX_set_verify_cb) F(X509_verify_cert) F(X509_STORE_get1_all_certs) F(EVP_PKEY_eq) \
    F(X509_STORE_CTX_get1_certs) F(X509_STORE_CTX_get1_issuer) F(X509_STORE_set_get_issuer) F(X509_get_issuer_name) F(X509_verify) \
    F(X509_get_extended_key_usage) F(X509_get_key_usage) F(ERR_set_mark) F(ERR_pop_to_mark)
/* clang-format on */
struct openssl {
    OPENSSL_FUNCTIONS(LIBRARY_POINTER)
};
/* NULL: it is not installed. Whoever has a struct env_tls or a struct tls_store has loaded it. */
const struct openssl *openssl(void);
/* The first error of this thread in words. Clears them all. */
const char *openssl_take_error(void);

/* ---- tls_store.c: waits for the disk; any thread ---- */

struct tls_store {
    EVP_PKEY *key;               /* NULL in a truststore */
    OPENSSL_STACK *certificates; /* with a key: its own first, then each one's issuer. Empty: the options name no such store. */
};
/* The files of a keystore that is a directory, as in a TLS secret of Kubernetes. */
#define TLS_DIRECTORY_KEY   "/tls.key"
#define TLS_DIRECTORY_CHAIN "/tls.crt"
/* Call tls_store_deinit() also after a failure. */
NODISCARD bool tls_store_read_own(const struct tls_options *options, struct tls_store *store, char reason[static TLS_REASON_MAX]);
NODISCARD bool tls_store_read_trusted(const struct tls_options *options, struct tls_store *store, char reason[static TLS_REASON_MAX]);
void tls_store_deinit(struct tls_store *store);
bool tls_refuse(char reason[static TLS_REASON_MAX], const char *format, ...) PRINTF_LIKE(2, 3);

/* ---- tls_context.c ---- */

struct env_tls {
    struct io *io;
    uint32_t references; /* the owner's, and one for each stream and each look at the files */
    struct tls_options options;
    SSL_CTX *context;
    BIO_METHOD *bio_method;
    uint64_t files_stamp; /* changes when a file does */
    uint64_t update_count;
    struct env_timer look_timer;
    bool is_destroyed;
    bool has_accepted;     /* a client has connected at some time */
    bool is_behind;        /* the options have changed, and could not be loaded yet */
    bool lacks_truststore; /* the context has one that the options have replaced, so no client's certificate counts */
    /* Handshakes of a server (tls_handshake.c), oldest first. */
    struct list shaking, queued;
    uint32_t shaking_count;
    struct env_timer crowd_timer;
};
void tls_unref(struct env_tls *tls);
void tls_options_copy(struct tls_options *to, const struct tls_options *from);
void tls_options_deinit(struct tls_options *options);

/* ---- tls_handshake.c, tls_stream.c ---- */

enum tls_phase {
    TLS_CONNECTING,
    TLS_AWAITING_HELLO,
    TLS_QUEUED,  /* too many handshakes are under way */
    TLS_SHAKING, /* waits for the socket */
    TLS_IN_LANE, /* another thread uses `ssl` and the socket */
    TLS_OPEN,
};
struct tls_link {
    struct io_stream *stream; /* NULL: it was closed while the lane worked */
    struct env_tls *tls;
    SSL *ssl;
    enum tls_phase phase;
    int mask;       /* what the handshake waits for */
    int low_water;  /* SO_RCVLOWAT, while the hello or a long message is incomplete */
    int orphan_fd;  /* the socket of a closed stream, until the lane is done with it; otherwise -1 */
    int step_error; /* SSL_get_error() of the lane's last step */
    struct lane_job job;
    struct list_node node; /* in tls->shaking or tls->queued */
    int64_t began_us, opened_us, read_us;
    int64_t control_count; /* messages of TLS itself since it was opened */
    bool is_optional, is_sealed_by_kernel, is_opened_by_kernel;
    bool has_unread;    /* there are bytes that the socket will not announce again */
    struct buf *sealed; /* encrypted bytes that have not left yet */
    size_t sealed_at;
    struct buf *received; /* encrypted bytes that OpenSSL has not taken yet; NULL: none */
    size_t received_at;
    size_t begun_bytes; /* at least what OpenSSL has taken of a record that is not complete */
    bool has_ended;     /* the peer has closed or reset the socket */
    char *subject, *reason;
};
void io_tls_start(struct env_stream *stream, struct env_tls *tls, const char *host, bool is_optional);
void tls_on_crowd_timer(struct env_timer *timer, int64_t now_us);
/* Why OpenSSL has failed, on the thread on which it has. NULL: the peer has just gone. */
char *tls_explain_failure(const struct tls_link *link, int error);
void tls_set_low_water(struct tls_link *link, int bytes);
BIO_METHOD *tls_bio_method_create(void);
/* Prepares for the bytes after the handshake. */
void tls_open_link(struct tls_link *link);

/* ---- tls_subject.c, download.c ---- */

/* On the heap. NULL: it is too long to be anybody's name. */
char *tls_subject_of(const X509 *certificate);
void io_download(struct env *env, struct env_download *download);

#endif
