/* Serves GET /metrics for --metrics, on threads of its own. */
#ifndef SKIFF_BROKER_CLI_VERIFY_EXPORTER_H
#define SKIFF_BROKER_CLI_VERIFY_EXPORTER_H

#include "broker/cli/verify/verifier.h"
#include "broker/http/http_acceptor.h"
#include "common/io/listen_sockets.h"

/* Zero at the start. */
struct exporter {
    struct listen_sockets sockets;
    struct http_server server;
    struct http_acceptor *acceptor;
};

/* Returns NULL, or why it failed. exporter_stop() follows in both cases. */
const char *exporter_start(struct exporter *exporter, struct verifier *v);
void exporter_stop(struct exporter *exporter);

#endif
