#include "broker/process/addresses_json.h"

#include "common/json.h"
#include "common/os/terminal.h"

#include <stdio.h>

static void put_text_or_null(struct json *json, const char *key, const char *text)
{
    json_put_text(json, key, text ? slice_str(text) : SLICE_NULL);
}

static void put_node_urls(struct json *json, const struct node_addresses *node)
{
    put_text_or_null(json, "registry_url", node->registry_url);
    put_text_or_null(json, "admin_url", node->admin_url);
}

void addresses_print_json(const char *bootstrap, const struct node_addresses *nodes, size_t count)
{
    struct json json = {.print = terminal_print_json, .is_inline = true};
    json_begin_object(&json, NULL);
    put_text_or_null(&json, "bootstrap", bootstrap);
    put_node_urls(&json, &nodes[0]);
    json_begin_array(&json, "nodes");
    for (size_t i = 0; i < count; i++) {
        json_begin_object(&json, NULL);
        json_put_number(&json, "id", nodes[i].id);
        json_put_number(&json, "pid", nodes[i].pid);
        put_text_or_null(&json, "address", nodes[i].address);
        put_node_urls(&json, &nodes[i]);
        put_text_or_null(&json, "log", nodes[i].log_path);
        json_end(&json);
    }
    json_end(&json);
    json_end(&json);
    (void)putchar('\n');
}
