/* libmicrohttpd, loaded only if HTTP is configured: it brings GnuTLS, which other nodes should not have to map. No state but the library,
 * which stays in the process. Any thread. */
#ifndef SKIFF_BROKER_HTTP_HTTP_LIBRARY_H
#define SKIFF_BROKER_HTTP_HTTP_LIBRARY_H

#include <microhttpd.h>
#include <stdbool.h>

#define HTTP_LIBRARY_FILE "libmicrohttpd.so.12"
#define HTTP_JSON         "application/json"

/* The functions of microhttpd.h without their prefix. */
struct http_library {
    struct MHD_Daemon *(*start_daemon)(unsigned flags, uint16_t port, MHD_AcceptPolicyCallback accept, void *accept_user,
                                       MHD_AccessHandlerCallback handle, void *handle_user, ...);
    void (*stop_daemon)(struct MHD_Daemon *daemon);
    struct MHD_Response *(*create_response)(size_t size, void *bytes, enum MHD_ResponseMemoryMode mode);
    enum MHD_Result (*add_header)(struct MHD_Response *response, const char *name, const char *value);
    enum MHD_Result (*queue_response)(struct MHD_Connection *connection, unsigned status, struct MHD_Response *response);
    void (*destroy_response)(struct MHD_Response *response);
    struct MHD_Response *(*create_file_response)(size_t size, int fd);
    const char *(*find_value)(struct MHD_Connection *connection, enum MHD_ValueKind kind, const char *name);
    int (*each_value)(struct MHD_Connection *connection, enum MHD_ValueKind kind, MHD_KeyValueIteratorN visit, void *user);
    void (*suspend)(struct MHD_Connection *connection);
    void (*resume)(struct MHD_Connection *connection);
    enum MHD_Result (*add_connection)(struct MHD_Daemon *daemon, MHD_socket socket, const struct sockaddr *address, socklen_t size);
    const union MHD_ConnectionInfo *(*connection_info)(struct MHD_Connection *connection, enum MHD_ConnectionInfoType type, ...);
};

/* False: the library is not installed, or lacks a function. */
bool http_library_load(struct http_library *library);
/* Gives the daemon a connected socket whose client has the address `peer`. The daemon closes the socket also when it refuses it. */
void http_library_adopt(const struct http_library *library, struct MHD_Daemon *daemon, int socket, const char *peer);

#endif
