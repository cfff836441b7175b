/* A model of TLS and of downloads, without cryptography. A handshake takes a round trip, as in TLS 1.3: the client is connected when it
 * has accepted the server's certificate, and the server judges the client's afterwards. All later bytes pass unchanged.
 *
 * Keystores, truststores and downloads are documents, found by path or URL. They are on no simulated disk, and are read at each use. */
#ifndef SKIFF_TESTS_SIM_KERNEL_SIM_TLS_H
#define SKIFF_TESTS_SIM_KERNEL_SIM_TLS_H

#include "tests/sim/kernel/sim.h"

#define SIM_DOCUMENTS_MAX     64
#define SIM_DOCUMENT_NAME_MAX 48

struct sim_certificate {
    char subject[24], host[24];
    uint64_t issuer; /* one bit; 0: there is no certificate */
    int64_t expiry_s;
};
struct sim_document {
    char name[SIM_DOCUMENT_NAME_MAX];
    struct sim_certificate certificate; /* of a keystore */
    uint64_t trusted_issuers;           /* of a truststore */
    char body[128];                     /* of a download, which fails while this is empty */
};
struct sim_tls {
    struct sim_document documents[SIM_DOCUMENTS_MAX];
    size_t document_count;
    uint64_t handshakes, failures;
    uint64_t wrong_hosts; /* that clients have accepted, because they do not check */
};

struct sim_tls *sim_tls_of(struct sim *sim);
/* Adds the document if it is new. */
struct sim_document *sim_document_of(struct sim *sim, const char *name);

#endif
