#include "proto/net/connection_list.h"

#include "common/mem.h"
#include "proto/net/connection_internal.h"

#include <stdio.h>

/* Does not cut through a character of UTF-8. */
static struct slice cut_client_text(struct slice text)
{
    if (text.n <= CONNECTION_TEXT_MAX) return text;
    text.n = CONNECTION_TEXT_MAX;
    while (text.n > 0 && (text.p[text.n] & 0xC0) == 0x80) text.n--;
    return text;
}

void connection_set_client_id(struct connection *connection, struct slice client_id)
{
    struct slice kept = cut_client_text(client_id);
    if (connection->client_id) return;
    connection->client_id = mem_alloc(kept.n + 1);
    if (kept.n) memcpy(connection->client_id, kept.p, kept.n);
}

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
    if (proof == PROOF_NONE || proof == PROOF_PENDING) return NULL;
    const char *mechanism = passage_mechanism(connection);
    return mechanism ? mechanism : "certificate";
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
