#include "controller/security/audit.h"

#include "common/charset.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/writer.h"
#include "proto/api.h"

#include <stdio.h>

#define DECISIONS_PER_S 100.0 /* one request can cause thousands, which would push the other lines out of the file */

static bool is_plain_in_json(uint8_t c) { return c >= ' ' && c < 0x7f && c != '"' && c != '\\'; }

static void put_whole_audit_text(struct writer *line, const char *name, struct slice text)
{
    static const char digits[] = "0123456789abcdef";
    char piece[32];
    writer_bytes(line, slice_make(piece, (size_t)snprintf(piece, sizeof piece, ",\"%s\":\"", name)));
    for (size_t i = 0, size = 0; i < text.n; i += max_size(size, 1)) {
        const uint8_t *p = text.p + i;
        for (size = 0; i + size < text.n && is_plain_in_json(p[size]);) size++;
        if (size == 0) size = charset_utf8_size(p, text.n - i);
        if (*p == '"' || *p == '\\') writer_u8(line, '\\');
        if (size == 0)
            writer_bytes(line, SLICE_LITERAL("\\ufffd"));
        else if (charset_is_control(p, size))
            writer_bytes(line, slice_make((char[]){'\\', 'u', '0', '0', digits[p[size - 1] >> 4], digits[p[size - 1] & 15]}, 6));
        else
            writer_bytes(line, slice_make(p, size));
    }
    writer_u8(line, '"');
}

static void put_audit_text(struct writer *line, const char *name, struct slice text)
{
    put_whole_audit_text(line, name, slice_make(text.p, min_size(text.n, EXPLANATION_MAX)));
}

/* False: no line is written. `limit` may be NULL. */
static bool begin_audit_line(struct audit *audit, struct writer *line, const char *event, struct token_bucket *limit, int64_t now_us)
{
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
        !begin_audit_line(audit, &line, "authorization", is_allowed ? &audit->permissions : &audit->refusals, env_now_us(audit->env)))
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
    if (!begin_audit_line(audit, &line, "change", NULL, 0)) return;
    put_audit_client(&line, access);
    put_whole_audit_text(&line, "change", change);
    end_audit_line(audit, &line);
}

void audit_stranger(struct audit *audit, const char *address, const char *listener, struct slice user, const char *reason)
{
    struct writer line;
    if (!begin_audit_line(audit, &line, "authentication", &audit->refusals, env_now_us(audit->env))) return;
    put_audit_text(&line, "user", user);
    put_audit_text(&line, "address", slice_str(address));
    put_audit_text(&line, "listener", slice_str(listener));
    put_audit_text(&line, "reason", slice_str(reason));
    end_audit_line(audit, &line);
}

void audit_http_records(struct audit *audit, int64_t now_us, const char *address, enum acl_operation operation, struct slice topic)
{
    struct writer line;
    if (!begin_audit_line(audit, &line, "http", &audit->permissions, now_us)) return;
    put_audit_text(&line, "address", slice_str(address));
    put_audit_text(&line, "operation", slice_str(acl_operation_name(operation)));
    put_audit_text(&line, "resource", topic);
    end_audit_line(audit, &line);
}
