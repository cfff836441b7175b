/* --print-json: one line on stdout, of the same shape for a node and for a local cluster. */
#ifndef SKIFF_BROKER_PROCESS_ADDRESSES_JSON_H
#define SKIFF_BROKER_PROCESS_ADDRESSES_JSON_H

#include <stddef.h>
#include <stdint.h>

struct node_addresses {
    int32_t id;
    int64_t pid;
    const char *address;
    const char *registry_url, *admin_url, *log_path; /* NULL: the node has none */
};

/* Does not flush. */
void addresses_print_json(const char *bootstrap, const struct node_addresses *nodes, size_t count);

#endif
