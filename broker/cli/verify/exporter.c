#include "broker/cli/verify/exporter.h"

#include "broker/cli/verify/report.h"
#include "common/str.h"

#define SCRAPERS_MAX      32
#define METRICS_BYTES_MAX 8192

static enum MHD_Result on_scrape(void *user, struct MHD_Connection *connection, const char *method, const char *path, struct slice, void **)
{
    char text[METRICS_BYTES_MAX] = "";
    const char *headers[][2] = {{"Content-Type", "text/plain; version=0.0.4"}, {NULL, NULL}};
    bool is_found = strcmp(path, "/metrics") == 0 && (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0);
    FILE *out = fmemopen(text, sizeof text - 1, "w");
    if (!out) return MHD_NO;
    if (is_found)
        verify_report_metrics(user, out);
    else
        (void)fputs("This port serves only GET /metrics.\n", out);
    struct MHD_Response *response =
        fclose(out) == 0 ? microhttpd()->MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_MUST_COPY) : NULL;
    return http_respond(connection, is_found ? MHD_HTTP_OK : MHD_HTTP_NOT_FOUND, response, headers);
}

const char *exporter_start(struct exporter *exporter, struct verifier *v)
{
    struct listen_sockets *sockets = &exporter->sockets;
    struct slice host;
    uint16_t port = 0;
    if (!v->options.metrics || !str_parse_host_port(slice_str(v->options.metrics), &host, &port)) return NULL;
    if (!microhttpd()) return "--metrics needs " HTTP_LIBRARY_FILE ": install libmicrohttpd12 (Debian, Ubuntu) or libmicrohttpd";
    if (listen_sockets_open(sockets, arena_text(&v->console.arena, host), port, SCRAPERS_MAX, NULL))
        return CONSOLE_TEXT(&v->console, "cannot listen on %s: %s. Give --metrics another address", v->options.metrics,
                            sockets->error_number ? strerror(sockets->error_number) : "unknown host");
    exporter->server = (struct http_server){.setting = "--metrics",
                                            .connections_max = SCRAPERS_MAX,
                                            .connection_bytes = 16384,
                                            .timeout_s = 30,
                                            .on_request = on_scrape,
                                            .user = v};
    if (http_server_start(&exporter->server, -1))
        exporter->acceptor = http_acceptor_create(&exporter->server, sockets->fds, sockets->count);
    if (!exporter->acceptor) return "the system has no thread or descriptor left for --metrics";
    verify_report_event(v, "serving /metrics on port %u", sockets->port);
    return NULL;
}

void exporter_stop(struct exporter *exporter)
{
    http_acceptor_destroy(exporter->acceptor);
    http_server_stop(&exporter->server);
    listen_sockets_close(&exporter->sockets);
}
