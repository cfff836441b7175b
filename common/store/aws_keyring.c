/* Keeps a store's credentials fresh. The first call that finds them due asks their source again. The others go on with the old ones
 * meanwhile, and so do all if the source fails. They wait only if there are none that are valid. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/store/aws_internal.h"

#include <uv.h>

#define RENEW_BEFORE_MS 300000 /* EC2 has the next credentials ready so long before the end of the last */
#define REREAD_MS       60000  /* credentials without an end may be replaced in their file */
#define RETRY_MS        10000  /* after a failure, while the old ones are valid */
#define PAUSE_MS        1000   /* at least, between two searches */
#define LIFE_MAX_S      86400

struct aws_keyring {
    const char *region;
    bool is_given;
    uv_mutex_t mutex; /* guards what follows */
    uv_cond_t searched;
    bool is_searching;
    int source;
    struct arena arena;                          /* of `held` */
    struct aws_credentials held;                 /* key_id NULL: none yet */
    int64_t searched_ms, due_ms, valid_until_ms; /* monotonic */
    char failure[STORE_REASON_MAX];              /* of the last search; empty: it has succeeded */
};

static int64_t keyring_now_ms(void) { return (int64_t)(uv_hrtime() / 1000000); }

static struct aws_credentials copy_credentials(struct arena *arena, struct aws_credentials credentials)
{
    credentials.key_id = AWS_FORMAT(arena, "%s", credentials.key_id);
    credentials.secret = AWS_FORMAT(arena, "%s", credentials.secret);
    if (credentials.token) credentials.token = AWS_FORMAT(arena, "%s", credentials.token);
    return credentials;
}

static void hold_credentials(struct aws_keyring *keyring, const struct aws_credentials *credentials, int64_t now_ms)
{
    int64_t life_ms = min_i64(credentials->expiry_s - time(NULL), LIFE_MAX_S) * 1000;
    arena_deinit(&keyring->arena);
    arena_init(&keyring->arena, AWS_ARENA_BYTES);
    keyring->held = copy_credentials(&keyring->arena, *credentials);
    keyring->valid_until_ms = credentials->expiry_s ? now_ms + life_ms : INT64_MAX;
    keyring->due_ms = now_ms + (credentials->expiry_s ? max_i64(life_ms / 2, life_ms - RENEW_BEFORE_MS) : REREAD_MS);
    keyring->failure[0] = 0;
}

/* With the mutex, which it releases for the search. */
static void renew_credentials(struct aws_keyring *keyring)
{
    char reason[STORE_REASON_MAX];
    LOCAL_ARENA(arena, AWS_ARENA_BYTES);
    struct aws_search search = {.arena = &arena, .region = keyring->region, .reason = reason, .source = keyring->source};
    keyring->is_searching = true;
    uv_mutex_unlock(&keyring->mutex);
    enum err err = aws_search_credentials(&search);
    uv_mutex_lock(&keyring->mutex);
    keyring->is_searching = false;
    keyring->searched_ms = keyring_now_ms();
    keyring->source = search.source;
    if (err) {
        memcpy(keyring->failure, reason, sizeof reason);
        keyring->due_ms = min_i64(keyring->searched_ms + RETRY_MS, keyring->valid_until_ms);
    } else {
        hold_credentials(keyring, &search.found, keyring->searched_ms);
    }
    uv_cond_broadcast(&keyring->searched);
}

static bool is_renewal_due(const struct aws_keyring *keyring)
{
    return !keyring->is_given && !keyring->is_searching && keyring_now_ms() >= max_i64(keyring->due_ms, keyring->searched_ms + PAUSE_MS);
}

enum err aws_keyring_get(struct aws_keyring *keyring, struct arena *arena, struct aws_credentials *out,
                         char reason[static STORE_REASON_MAX])
{
    enum err err = ERR_OK;
    uv_mutex_lock(&keyring->mutex);
    if (is_renewal_due(keyring)) renew_credentials(keyring);
    while (keyring->is_searching && keyring_now_ms() >= keyring->valid_until_ms) uv_cond_wait(&keyring->searched, &keyring->mutex);
    /* What a source has just given is used even if it looks expired: our clock may be wrong, and S3 will say so. */
    if (keyring->failure[0] && keyring_now_ms() >= keyring->valid_until_ms)
        err = store_fail(reason, ERR_LOGIN, "%s", keyring->failure);
    else
        *out = copy_credentials(arena, keyring->held);
    uv_mutex_unlock(&keyring->mutex);
    return err;
}

void aws_keyring_doubt(struct aws_keyring *keyring)
{
    uv_mutex_lock(&keyring->mutex);
    keyring->due_ms = 0;
    uv_mutex_unlock(&keyring->mutex);
}

struct aws_keyring *aws_keyring_create(const struct aws_credentials *given, const char *region)
{
    struct aws_keyring *keyring = mem_alloc(sizeof *keyring);
    *keyring = (struct aws_keyring){.region = region, .is_given = given != NULL, .source = -1, .searched_ms = -PAUSE_MS};
    int failed = uv_mutex_init(&keyring->mutex) || uv_cond_init(&keyring->searched);
    ASSERT(!failed);
    arena_init(&keyring->arena, AWS_ARENA_BYTES);
    if (given) hold_credentials(keyring, given, keyring_now_ms());
    return keyring;
}

void aws_keyring_destroy(struct aws_keyring *keyring)
{
    arena_deinit(&keyring->arena);
    uv_cond_destroy(&keyring->searched);
    uv_mutex_destroy(&keyring->mutex);
    mem_free(keyring);
}
