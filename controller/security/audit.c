#include "controller/security/audit.h"

#include "common/checked.h"
#include "common/json.h"
#include "common/limits.h"
#include "proto/api.h"

#include <stdio.h>

#define DECISIONS_PER_S 100.0 /* one request can cause thousands, which would push the other lines out of the file */

static void put_audit_text(struct json *line, const char *name, struct slice text)
{
    json_put_text(line, name, text.n ? slice_make(text.p, min_size(text.n, EXPLANATION_MAX)) : SLICE_LITERAL(""));
}

/* False: no line is written. `limit` may be NULL. */
static bool begin_audit_line(struct audit *audit, struct json *line, const char *event, struct token_bucket *limit, int64_t now_us)
{
    bool is_allowed = limit != &audit->refusals;
    if (!audit->sink.write) return false;
    if (limit && token_bucket_wait_us(limit, DECISIONS_PER_S, now_us) > 0) {
        audit->left_out++;
        return false;
    }
    if (limit) token_bucket_take(limit, DECISIONS_PER_S, 1, now_us);
    writer_init(line->buffer, 256);
    json_put_number(line, "node", audit->node_id);
    json_put_text(line, "event", slice_str(event));
    json_put_flag(line, "allowed", is_allowed);
    return true;
}

static void end_audit_line(struct audit *audit, struct json *line)
{
    if (audit->left_out > 0) json_put_number(line, "left_out", (int64_t)audit->left_out);
    audit->left_out = 0;
    audit->sink.write(audit->sink.context, writer_slice(line->buffer));
    writer_deinit(line->buffer);
}

static void put_audit_client(struct json *line, const struct access *access)
{
    put_audit_text(line, "principal", slice_str(access->principal));
    put_audit_text(line, "address", slice_str(access->address));
    if (access->via && *access->via) put_audit_text(line, "via", slice_str(access->via));
    put_audit_text(line, "client_id", access->client_id);
    const char *api = api_is_known(access->api_key) ? api_name(access->api_key) : "between nodes";
    put_audit_text(line, "api", slice_str(access->api ? access->api : api));
}

static bool is_administrative(enum acl_operation operation)
{
    return operation == ACL_CREATE || operation == ACL_DELETE || operation == ACL_ALTER || operation == ACL_ALTER_CONFIGS ||
           operation == ACL_CREATE_TOKENS;
}

void audit_decision(struct audit *audit, const struct access *access, const struct acl_question *question, bool is_allowed)
{
    if (is_allowed && !is_administrative(question->operation)) return;
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "authorization", is_allowed ? &audit->permissions : &audit->refusals, env_now_us(audit->env)))
        return;
    put_audit_client(&line, access);
    put_audit_text(&line, "operation", slice_str(acl_operation_name(question->operation)));
    put_audit_text(&line, "resource_type", slice_str(acl_resource_name(question->resource)));
    put_audit_text(&line, "resource", question->name);
    end_audit_line(audit, &line);
}

void audit_change(struct audit *audit, const struct access *access, struct slice change)
{
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "change", NULL, 0)) return;
    put_audit_client(&line, access);
    json_put_text(&line, "change", change.n ? change : SLICE_LITERAL(""));
    end_audit_line(audit, &line);
}

static void put_audit_node(struct json *line, int32_t node_id, const char *cause)
{
    char principal[32];
    (void)snprintf(principal, sizeof principal, "Node:%d", node_id);
    put_audit_client(line, &(struct access){.principal = principal, .address = "", .api = cause});
}

void audit_own_change(struct audit *audit, int32_t node_id, const char *cause, struct slice change)
{
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "change", NULL, 0)) return;
    put_audit_node(&line, node_id, cause);
    json_put_text(&line, "change", change);
    end_audit_line(audit, &line);
}

void audit_link(struct audit *audit, const struct audit_link_use *use)
{
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "link", use->refusal ? &audit->refusals : NULL, env_now_us(audit->env))) return;
    if (use->asker)
        put_audit_client(&line, use->asker);
    else
        put_audit_node(&line, audit->node_id, "copy");
    put_audit_text(&line, "link", slice_str(use->link));
    put_audit_text(&line, "source", slice_str(use->source));
    put_audit_text(&line, "file", slice_str(use->file));
    if (use->refusal) put_audit_text(&line, "reason", slice_str(use->refusal));
    end_audit_line(audit, &line);
}

void audit_stranger(struct audit *audit, const char *address, const char *listener, struct slice user, const char *reason)
{
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "authentication", &audit->refusals, env_now_us(audit->env))) return;
    put_audit_text(&line, "user", user);
    put_audit_text(&line, "address", slice_str(address));
    put_audit_text(&line, "listener", slice_str(listener));
    put_audit_text(&line, "reason", slice_str(reason));
    end_audit_line(audit, &line);
}

void audit_http(struct audit *audit, int64_t now_us, const struct audit_http_request *request)
{
    char principal[EXPLANATION_MAX];
    struct json line = json_members(&(struct writer){0});
    if (!begin_audit_line(audit, &line, "http", request->is_allowed ? &audit->permissions : &audit->refusals, now_us)) return;
    (void)snprintf(principal, sizeof principal, "User:%s", request->user);
    if (*request->user) put_audit_text(&line, "principal", slice_str(principal));
    put_audit_text(&line, "address", slice_str(request->address));
    put_audit_text(&line, "operation", slice_str(request->operation));
    put_audit_text(&line, "resource", request->resource);
    json_put_number(&line, "status", request->status);
    end_audit_line(audit, &line);
}
