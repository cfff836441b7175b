#include "tests/bench/floor_tls.h"

#include "common/assert.h"

#include <openssl/ssl.h>

static void use_new_certificate(SSL *ssl)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = X509_new();
    int is_made = key && certificate && X509_gmtime_adj(X509_getm_notBefore(certificate), 0) &&
                  X509_gmtime_adj(X509_getm_notAfter(certificate), 0) && X509_set_pubkey(certificate, key) &&
                  X509_sign(certificate, key, NULL) && SSL_use_cert_and_key(ssl, certificate, key, NULL, 1);
    ASSERT(is_made);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

/* Without tickets: the sender never reads, and closing a socket with unread bytes would reset the connection. */
static SSL *create_floor_ssl(int fd)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    SSL *ssl = SSL_new(context);
    int is_made = ssl && SSL_set_fd(ssl, fd) && SSL_set_num_tickets(ssl, 0);
    ASSERT(is_made);
    SSL_CTX_free(context);
    return ssl;
}

void floor_tls_receive(int fd, uint8_t *buffer, int size, int64_t bytes)
{
    SSL *ssl = create_floor_ssl(fd);
    use_new_certificate(ssl);
    SSL_set_accept_state(ssl);
    while (bytes > 0) {
        int got = SSL_read(ssl, buffer, size);
        ASSERT(got > 0);
        bytes -= got;
    }
    SSL_free(ssl);
}

void floor_tls_send(int fd, const uint8_t *buffer, int size, int64_t bytes)
{
    SSL *ssl = create_floor_ssl(fd);
    SSL_set_connect_state(ssl);
    while (bytes > 0) {
        int sent = SSL_write(ssl, buffer, size);
        ASSERT(sent > 0);
        bytes -= sent;
    }
    SSL_free(ssl);
}
