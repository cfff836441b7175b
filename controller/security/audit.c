#include "controller/security/audit.h"

#include "common/charset.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/writer.h"
#include "proto/api.h"

#include <stdio.h>

#define DECISIONS_PER_S 100.0 /* one request can cause thousands, which would push the other lines out of the file */

static void put_audit_text(struct writer *line, const char *name, struct slice text)
{
    char piece[32];
    text.n = min_size(text.n, EXPLANATION_MAX);
    writer_bytes(line, slice_make(piece, (size_t)snprintf(piece, sizeof piece, ",\"%s\":\"", name)));
    for (size_t i = 0, size = 0; i < text.n; i += max_size(size, 1)) {
        uint8_t c = text.p[i];
        size = charset_utf8_size(text.p + i, text.n - i);
        if (c == '"' || c == '\\') writer_u8(line, '\\');
        if (size > 0 && c >= ' ' && c != 0x7f)
            writer_bytes(line, slice_make(text.p + i, size));
        else
            writer_bytes(line, slice_make(piece, (size_t)snprintf(piece, sizeof piece, "\\u%04x", c < 0x80 ? c : 0xfffdu)));
    }
    writer_u8(line, '"');
}

/* False: no line is written. `limit` may be NULL. */
static bool begin_audit_line(struct audit *audit, struct writer *line, const char *event, struct token_bucket *limit)
{
    int64_t now_us = env_now_us(audit->env);
    bool is_allowed = limit != &audit->refusals;
    char head[128];
    if (!audit->sink.write) return false;
    if (limit && token_bucket_wait_us(limit, DECISIONS_PER_S, now_us) > 0) {
        audit->left_out++;
        return false;
    }
    if (limit) token_bucket_take(limit, DECISIONS_PER_S, 1, now_us);
    writer_init(line, 256);
    (void)snprintf(head, sizeof head, "\"node\":%d,\"event\":\"%s\",\"allowed\":%s", audit->node_id, event, is_allowed ? "true" : "false");
    writer_bytes(line, slice_str(head));
    return true;
}

static void end_audit_line(struct audit *audit, struct writer *line)
{
    char tail[64];
    (void)snprintf(tail, sizeof tail, ",\"left_out\":%llu", (unsigned long long)audit->left_out);
    if (audit->left_out > 0) writer_bytes(line, slice_str(tail));
    audit->left_out = 0;
    audit->sink.write(audit->sink.context, writer_slice(line));
    writer_deinit(line);
}

static void put_audit_client(struct writer *line, const struct access *access)
{
    put_audit_text(line, "principal", slice_str(access->principal));
    put_audit_text(line, "address", slice_str(access->address));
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
    struct writer line;
    if ((is_allowed && !is_administrative(question->operation)) ||
        !begin_audit_line(audit, &line, "authorization", is_allowed ? &audit->permissions : &audit->refusals))
        return;
    put_audit_client(&line, access);
    put_audit_text(&line, "operation", slice_str(acl_operation_name(question->operation)));
    put_audit_text(&line, "resource_type", slice_str(acl_resource_name(question->resource)));
    put_audit_text(&line, "resource", question->name);
    end_audit_line(audit, &line);
}

void audit_change(struct audit *audit, const struct access *access, struct slice change)
{
    struct writer line;
    if (!begin_audit_line(audit, &line, "change", NULL)) return;
    put_audit_client(&line, access);
    put_audit_text(&line, "change", change);
    end_audit_line(audit, &line);
}

void audit_stranger(struct audit *audit, const char *address, const char *listener, struct slice user, const char *reason)
{
    struct writer line;
    if (!begin_audit_line(audit, &line, "authentication", &audit->refusals)) return;
    put_audit_text(&line, "user", user);
    put_audit_text(&line, "address", slice_str(address));
    put_audit_text(&line, "listener", slice_str(listener));
    put_audit_text(&line, "reason", slice_str(reason));
    end_audit_line(audit, &line);
}
