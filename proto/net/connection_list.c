#include "proto/net/connection_list.h"

#include "common/mem.h"
#include "proto/net/connection_internal.h"

#include <stdio.h>

void connection_set_software(struct connection *connection, struct slice name, struct slice version)
{
    char text[CONNECTION_TEXT_MAX + 1];
    if (connection->software) return;
    (void)snprintf(text, sizeof text, "%.*s %.*s", SLICE_ARG(cut_client_text(name)), SLICE_ARG(cut_client_text(version)));
    connection->software = mem_strdup(text);
}

/* A copy, because the connection may be gone before the response is encoded. */
static struct slice copy_connection_text(struct arena *arena, const char *text)
{
    return arena_copy(arena, cut_client_text(slice_str(text ? text : "")));
}

static const char *authentication_of_connection(const struct connection *connection)
{
    enum connection_proof proof = connection_proof(connection);
    if (!connection->passage || proof == PROOF_NONE || proof == PROOF_PENDING) return NULL;
    const char *mechanism = connection_mechanism(connection);
    return *mechanism ? mechanism : "certificate";
}

int32_t server_list_connections(const struct server *server, uint32_t count_max, struct arena *arena,
                                struct api_versions_response_skiff_connections **list)
{
    int64_t now_us = env_now_us(server->env);
    uint32_t count = 0, room = server->own_count < count_max ? server->own_count : count_max;
    *list = arena_calloc(arena, room, sizeof **list);
    LIST_FOR_EACH (&server->connections, at) {
        if (count == room) break;
        const struct connection *connection = CONTAINER_OF(at, struct connection, node);
        (*list)[count++] = (struct api_versions_response_skiff_connections){
            .address = copy_connection_text(arena, connection_peer(connection)),
            .listener = copy_connection_text(arena, connection_listener(connection)),
            .principal = copy_connection_text(arena, connection_principal(connection)),
            .client_id = copy_connection_text(arena, connection->client_id),
            .software = copy_connection_text(arena, connection->software),
            .is_encrypted = env_stream_is_encrypted(connection->stream),
            .authentication = copy_connection_text(arena, authentication_of_connection(connection)),
            .age_ms = (now_us - connection->opened_us) / 1000,
            .idle_ms = (now_us - connection->last_active_us) / 1000};
    }
    return (int32_t)count;
}
