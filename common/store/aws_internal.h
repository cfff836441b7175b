/* The parts of the S3 store. All of it runs on the store's threads and may wait, but for the reading of the options.
 *
 * The texts of one call live in its arena. Each text from outside is bounded where it comes in, so the arena cannot fill up. */
#ifndef SKIFF_COMMON_STORE_AWS_INTERNAL_H
#define SKIFF_COMMON_STORE_AWS_INTERNAL_H

#include "common/arena.h"
#include "common/store/backend.h"
#include "common/writer.h"

#include <time.h>

#define AWS_ARENA_BYTES ((size_t)32 << 20)
#define AWS_TEXT_MAX    ((size_t)32 << 10) /* a token, or another value from a file, a variable or a server */
#define AWS_HEADERS_MAX 12

/* ---- aws_text.c ---------------------------------------------------------------------------------------------------- */

#define AWS_FORMAT(arena, ...) ((const char *)arena_printf(arena, __VA_ARGS__).p)
bool aws_has_only(struct slice text, const char *signs); /* besides letters and digits */
/* Whether the text can stand in a header: it has one line of ASCII, and is not too long. */
bool aws_is_header_value(const char *text);
/* For a query or a form. */
const char *aws_encode(struct arena *arena, const char *text);
/* The same, but slashes stay. */
const char *aws_encode_path(struct arena *arena, const char *path);
/* What stands between the next <name> and its </name>, or null. *rest goes on behind it. */
struct slice aws_xml_next(struct slice *rest, const char *name);
/* The text of the first such element. Empty if there is none, or if it is too long. */
const char *aws_xml_text(struct arena *arena, struct slice document, const char *name);
/* "CODE: MESSAGE" of an error, without a message that repeats one of the secrets. They may be NULL. */
const char *aws_error_words(struct arena *arena, struct slice document, const char *secret, const char *token);

/* ---- aws_settings.c ------------------------------------------------------------------------------------------------ */

/* NULL if it is empty, too. */
const char *aws_variable(const char *name);
/* Returns null, with errno, if it cannot be read or has more than `bytes_max` bytes. The text has a NUL behind it. */
struct slice aws_read_file(struct arena *arena, const char *path, size_t bytes_max);

/* A profile in the shared credentials file and the config file. */
struct aws_profile {
    const char *name;
    bool is_named;                    /* so it must exist */
    struct slice credentials, config; /* its sections; null: the file has none */
};
/* With `name` NULL, that of AWS_PROFILE or the default one. */
struct aws_profile aws_profile_read(struct arena *arena, const char *name);
const char *aws_profile_value(struct arena *arena, const struct aws_profile *profile, const char *name);

/* `option` if it is not empty, or else the region of the environment or of the profile. NULL: there is none. */
const char *aws_region_of_settings(struct arena *arena, const struct aws_profile *profile, const char *option);

/* Of http(s)://HOST[:PORT][/PATH], the host with its port. Null if the URL has another form. */
struct slice aws_url_host(const char *url);
const char *aws_sts_url(struct arena *arena, const char *region);

/* Where a store's objects are. A request goes to `origin` + `bucket_path` + "/" + `prefix` + key. */
struct s3_place {
    const char *bucket, *region;
    const char *prefix;        /* empty, or ends with '/' */
    const char *origin, *host; /* with and without the scheme */
    const char *bucket_path;   /* empty if the host names the bucket */
};
enum err s3_place_find(struct arena *arena, const struct store_options *options, struct s3_place *place,
                       char reason[static STORE_REASON_MAX]);

/* ---- aws_http.c ---------------------------------------------------------------------------------------------------- */

struct aws_header {
    const char *name, *value; /* the name in lower case */
};

/* A request and its answer. Redirects are not followed. */
struct aws_exchange {
    /* In. */
    const char *method, *url;
    struct aws_header headers[AWS_HEADERS_MAX];
    size_t header_count;
    const char *form;        /* the body of a POST */
    struct store_task *task; /* has the body of a PUT, and may be cancelled. NULL: a request for credentials, which has little time */
    bool is_nearby;          /* a service of the machine: no proxy, and still less time */
    long timeout_ms;         /* of a request without a task; 0: that of credentials */
    size_t answer_max;
    /* Optional: takes the body of a success, in place of `answer`. An error ends the exchange, and has its reason. */
    enum err (*take)(struct aws_exchange *exchange, struct slice bytes);
    char *reason;

    /* Out. What the server has not said is -1, or empty. */
    long status;
    int64_t length, range_first, range_total, date_s;
    bool is_chunked, has_etag, has_version_id;
    char bucket_region[32];
    char etag[STORE_VERSION_MAX]; /* with its quotes; also empty if it is too long */
    char crc32c[16];              /* x-amz-checksum-crc32c */
    struct writer answer;         /* the caller frees it */
    enum err err;                 /* of a callback */
};
void aws_add_header(struct aws_exchange *exchange, const char *name, const char *value);
static inline bool aws_is_success(const struct aws_exchange *exchange) { return exchange->status >= 200 && exchange->status < 300; }
/* ERR_OK: there is an answer, of any status. `session` keeps the connection; it begins as NULL. */
enum err aws_perform(struct aws_exchange *exchange, struct arena *arena, void **session);
void aws_end_session(void *session);

/* ---- aws_sources.c, aws_keyring.c ---------------------------------------------------------------------------------- */

struct aws_credentials {
    const char *key_id, *secret;
    const char *token; /* or NULL */
    int64_t expiry_s;  /* since 1970; 0: none */
    const char *from;  /* for an operator; a literal */
};

/* A look for credentials in the places where Amazon's tools look. */
struct aws_search {
    struct arena *arena;
    const char *region;
    char *reason;
    int source;      /* -1: ask all in their order. Afterwards the one that had credentials */
    bool is_for_msk; /* for the messages; otherwise for S3 */
    struct aws_credentials found;
};
enum err aws_search_credentials(struct aws_search *search);
/* Only in the profile of that name. */
enum err aws_search_profile(struct aws_search *search, const char *name);
/* Replaces search->found by the credentials of that role. The last two may be NULL. */
enum err aws_assume_role(struct aws_search *search, const char *role, const char *session_name, const char *external_id);
bool aws_are_usable(const struct aws_credentials *credentials);
#define KEYS_INCOMPLETE "give both the access key id and its secret, each as one line of text, or neither"

/* The credentials of one store, which its threads share and keep fresh. */
struct aws_keyring;
/* With `given` NULL they are searched for. `region` is borrowed. */
struct aws_keyring *aws_keyring_create(const struct aws_credentials *given, const char *region);
void aws_keyring_destroy(struct aws_keyring *keyring);
enum err aws_keyring_get(struct aws_keyring *keyring, struct arena *arena, struct aws_credentials *out,
                         char reason[static STORE_REASON_MAX]);
/* The store has refused the credentials: their source may have newer ones. */
void aws_keyring_doubt(struct aws_keyring *keyring);

/* ---- aws_signature.c ----------------------------------------------------------------------------------------------- */

/* Adds the last headers. The URL has a path, and its query is encoded and sorted by name. Needs crypto_load(). */
void aws_sign(struct aws_exchange *exchange, struct arena *arena, const struct aws_credentials *credentials, const char *region,
              const char *service);

/* A GET of https://HOST/ that has its signature in the query. */
struct aws_presigning {
    const char *host, *region, *service;
    const char *query; /* encoded, and with names that sort before "X-Amz" */
    int64_t now_s, lifetime_s;
};
/* Returns the URL. Needs crypto_load(). */
const char *aws_presign(const struct aws_presigning *request, struct arena *arena, const struct aws_credentials *credentials);

/* ---- s3_request.c -------------------------------------------------------------------------------------------------- */

struct s3_request {
    struct aws_exchange exchange;
    const struct s3_place *place;
    struct aws_keyring *keyring;
    struct arena arena;
    void **session;
    const char *key;   /* with the store's prefix; NULL: the bucket */
    const char *query; /* encoded, and sorted by name */
    const char *code;  /* out: S3's name for its refusal, or empty */
};
/* Signs and sends it. Any status but a success is an error, with a reason. Never ERR_NOT_FOUND. */
enum err s3_send(struct s3_request *request);

#endif
