#include "broker/cli/bundle/redact.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"

#include <ctype.h>
#include <strings.h>

#define NAME_BYTES_MAX   256
#define LOGIN_BYTES_MAX  512
#define SECRET_BYTES_MIN 4 /* a shorter one would be found in every other word */

/* Each function gets the rest of the text. It returns how many bytes at its start are harmless, and *hidden how many behind these are not.
 * Both are 0 if it finds nothing there. */

static size_t count_bytes_before(struct slice text, size_t from, const char *ends)
{
    size_t at = from;
    while (at < text.n && !(text.p[at] && strchr(ends, text.p[at]))) at++;
    return at - from;
}

static bool is_secret_name(struct slice name)
{
    static const char *const ENDS[] = {"password",      "passwd",      "secret",    "token",       "secret.key",  "secret_key",
                                       "access_key",    "access.key",  "user.info", "jaas.config", "credentials", "keystore.key",
                                       "authorization", "passphrase",  "secretkey", "accesskey",   "api.key",     "api_key",
                                       "apikey",        "account.key", "key.pem",   "signature"};
    for (size_t i = 0; i < ARRAY_COUNT(ENDS); i++) {
        size_t size = strlen(ENDS[i]);
        if (name.n >= size && strncasecmp((const char *)name.p + name.n - size, ENDS[i], size) == 0) return true;
    }
    /* In JAAS, the password of a user; in a URL of Azure, its signature. */
    return str_begins_with(name, "user_") || slice_equal_str(name, "sig");
}

/* In a properties file, a backslash at the end of a line continues the value. */
static size_t count_value_bytes(struct slice text, size_t from)
{
    size_t at = from + count_bytes_before(text, from, "\r\n");
    while (at > from && at < text.n && text.p[at - 1] == '\\' && !MUTANT("cli_bundle_shows_continued_secret")) {
        at += str_begins_with(slice_make(text.p + at, text.n - at), "\r\n") ? 2 : 1;
        at += count_bytes_before(text, at, "\r\n");
    }
    return at - from;
}

/* A value may have blanks and quotes of its own, so all the rest of its line is hidden. */
static size_t find_named_secret(struct slice text, size_t *hidden)
{
    size_t at = 0;
    while (at < min_size(text.n, NAME_BYTES_MAX) && (isalnum(text.p[at]) || text.p[at] == '.' || text.p[at] == '_' || text.p[at] == '-'))
        at++;
    size_t name_size = at;
    if (!is_secret_name(slice_make(text.p, name_size))) return 0;
    while (at < min_size(text.n, name_size + NAME_BYTES_MAX) && text.p[at] && strchr(" \t\"'\\", text.p[at])) at++;
    if (at < text.n && (text.p[at] == '=' || text.p[at] == ':'))
        at++;
    else if (at == name_size || !str_begins_with(text, "--")) /* only an option has a blank in place of these */
        return 0;
    bool is_null = slice_equal_str(slice_make(text.p + at, count_bytes_before(text, at, " ,}\r\n")), "null");
    if (!is_null) *hidden = count_value_bytes(text, at);
    return at;
}

static size_t find_url_login(struct slice text, size_t *hidden)
{
    size_t at = strlen("://");
    if (!str_begins_with(text, "://")) return 0;
    size_t size = count_bytes_before(slice_make(text.p, min_size(text.n, LOGIN_BYTES_MAX)), at, " \t\r\n");
    for (size_t i = 0; i < size; i++)
        if (text.p[at + i] == '@' && !MUTANT("cli_bundle_shows_url_login")) *hidden = i;
    return at;
}

static size_t find_private_key(struct slice text, size_t *hidden)
{
    size_t at = strlen("PRIVATE KEY-----");
    if (!str_begins_with(text, "PRIVATE KEY-----")) return 0;
    while (at + *hidden < text.n && (isalnum(text.p[at + *hidden]) || strchr("+/=\\\r\n ", text.p[at + *hidden]))) (*hidden)++;
    if (!str_begins_with(slice_make(text.p + at + *hidden, text.n - at - *hidden), "-----END")) return at;
    *hidden += count_bytes_before(text, at + *hidden, "\r\n");
    return at;
}

void redact_text(struct slice text, const char *secret, struct writer *out)
{
    size_t written = 0;
    if (secret && strlen(secret) < SECRET_BYTES_MIN) secret = NULL;
    for (size_t at = 0; at < text.n;) {
        struct slice rest = slice_make(text.p + at, text.n - at);
        size_t hidden = secret && str_begins_with(rest, secret) ? strlen(secret) : 0, kept = 0;
        if (!hidden && (at == 0 || !isalnum(text.p[at - 1]))) kept = find_named_secret(rest, &hidden);
        if (!hidden && !kept) kept = find_url_login(rest, &hidden);
        if (!hidden && !kept) kept = find_private_key(rest, &hidden);
        at += hidden ? kept : max_size(kept, 1);
        if (!hidden) continue;
        writer_bytes(out, slice_make(text.p + written, at - written));
        writer_bytes(out, SLICE_LITERAL(REDACTED));
        written = at += hidden;
    }
    writer_bytes(out, slice_make(text.p + written, text.n - written));
}
