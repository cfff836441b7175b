#include "broker/http/http_library.h"

#include <arpa/inet.h>
#include <dlfcn.h>

static bool find_http(void *file, const char *name, void *function)
{
    *(void **)function = dlsym(file, name);
    return *(void **)function != NULL;
}

bool http_library_load(struct http_library *library)
{
    void *file = dlopen(HTTP_LIBRARY_FILE, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    if (!file) return false;
    bool is_whole =
        find_http(file, "MHD_start_daemon", &library->start_daemon) && find_http(file, "MHD_stop_daemon", &library->stop_daemon) &&
        find_http(file, "MHD_create_response_from_buffer", &library->create_response) &&
        find_http(file, "MHD_add_response_header", &library->add_header) &&
        find_http(file, "MHD_queue_response", &library->queue_response) &&
        find_http(file, "MHD_destroy_response", &library->destroy_response) &&
        find_http(file, "MHD_create_response_from_fd", &library->create_file_response) &&
        find_http(file, "MHD_lookup_connection_value", &library->find_value) &&
        find_http(file, "MHD_get_connection_values_n", &library->each_value) &&
        find_http(file, "MHD_add_connection", &library->add_connection) && find_http(file, "MHD_suspend_connection", &library->suspend) &&
        find_http(file, "MHD_resume_connection", &library->resume) && find_http(file, "MHD_get_connection_info", &library->connection_info);
    dlclose(file);
    return is_whole;
}

void http_library_adopt(const struct http_library *library, struct MHD_Daemon *daemon, int socket, const char *peer)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    bool is_v4 = inet_pton(AF_INET, peer, &v4.sin_addr) == 1 || inet_pton(AF_INET6, peer, &v6.sin6_addr) != 1;
    (void)library->add_connection(daemon, socket, is_v4 ? (struct sockaddr *)&v4 : (struct sockaddr *)&v6, is_v4 ? sizeof v4 : sizeof v6);
}
