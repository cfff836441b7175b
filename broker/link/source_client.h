/* Calls to the brokers of another cluster, with the login from a client's properties file. That file is read on another thread, and again
 * after a failed login and before a token expires. One owner thread. */
#ifndef SKIFF_BROKER_LINK_SOURCE_CLIENT_H
#define SKIFF_BROKER_LINK_SOURCE_CLIENT_H

#include "common/config/config.h"
#include "controller/security/audit.h"
#include "proto/net/channel.h"
#include "proto/net/login_settings.h"

#define LINK_PROBLEM_MAX 512

struct source_client;

struct source_cluster {
    const char *id; /* NULL: any cluster */
    bool is_skiff;
};

/* A part of the caller's state, which must live until done() or source_cancel(). */
struct source_call {
    int16_t api_key, api_version;
    bool is_fetcher; /* long polls have a connection of their own */
    /* `body` lies in `frame`. Null: there is no response, and source_client_problem() says why. Never called inside source_send(). */
    void (*done)(struct source_call *call, struct buf *frame, struct slice body);
    void *user;
    const struct access *asker;    /* of a relayed request, for the audit log; otherwise NULL */
    struct source_cluster cluster; /* of a relayed request, in place of source_client_expect_cluster() */
    uint64_t connection_serial;    /* out */
    /* For the client. */
    struct list_node node;
    struct channel_call raw;
    struct buf *unsent;
};

/* What a broker gives all its clients of sources. It must outlive them. */
struct source_rules {
    const struct config *config; /* has link.allowed.paths and link.allowed.addresses */
    credentials_reader *read;    /* may be NULL where there are no files */
    struct audit *audit;
};

/* `link` is a name, or empty for relayed requests. `config_path` is empty for PLAINTEXT. */
struct source_client *source_client_create(struct env *env, const struct source_rules *rules, const char *link, const char *config_path);
/* Calls that are left fail. Not from inside a done(). */
void source_client_destroy(struct source_client *client);
const char *source_client_problem(const struct source_client *client);
const char *source_client_config_path(const struct source_client *client);

/* From now on, no call but ApiVersions and Metadata is sent to another cluster. The id must outlive the client. */
void source_client_expect_cluster(struct source_client *client, struct source_cluster cluster);
/* Takes over `body`. */
void source_send_encoded(struct source_client *client, struct source_call *call, struct slice host, int32_t port, struct buf *body);
void source_send(struct source_client *client, struct source_call *call, struct slice host, int32_t port, const void *request);
/* The connection of a response, for what it says about the peer (channel_doubt_peer()). Only inside a done() that has a response. */
struct channel *source_channel_of(const struct source_call *call);
/* Likewise inside a done(): the response proves that its connection leads to this broker. */
void source_confirm(const struct source_call *call, int32_t broker_id);
/* These two are about the connections that are not a fetcher's. */
bool source_is_confirmed(const struct source_client *client, struct slice host, int32_t port, int32_t broker_id);
void source_doubt_unconfirmed(struct source_client *client);
/* Does nothing if the call is not under way. */
void source_cancel(struct source_call *call);
static inline bool source_call_is_pending(const struct source_call *call) { return list_is_linked(&call->node); }
/* The next call reads the file again and gets a new connection, unless one is pending now. */
void source_client_forget_login(struct source_client *client);

#endif
