/* The SASL mechanisms as step functions: a message goes in, a reply and a verdict come out. Time and random bits are arguments. All need
 * crypto_load(). One owner thread. */
#ifndef SKIFF_PROTO_AUTH_SASL_H
#define SKIFF_PROTO_AUTH_SASL_H

#include "common/kerberos.h"
#include "proto/auth/jaas.h"
#include "proto/auth/jwt.h"
#include "proto/auth/kerberos_rules.h"
#include "proto/auth/scram.h"

/* The two of SCRAM have the numbers of enum scram_mechanism. */
enum sasl_mechanism { SASL_PLAIN, SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512, SASL_OAUTHBEARER, SASL_GSSAPI, SASL_MECHANISM_COUNT };
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);
/* The class that a JAAS entry names for it. */
const char *sasl_login_module(enum sasl_mechanism mechanism);
/* SASL_MECHANISM_COUNT: there is none of that name. */
enum sasl_mechanism sasl_mechanism_find(struct slice name);

enum sasl_verdict {
    SASL_GOES_ON,
    SASL_ACCEPTED,
    SASL_REFUSED,
    SASL_UNDECIDED, /* the server cannot tell yet. Clients give up after a refusal, so it closes the connection instead. */
};

/* ---- the server ---- */

struct scram_account {
    int32_t iterations;
    struct slice salt, stored_key, server_key;
    const char *owner; /* of a delegation token: the principal that its holder becomes */
    int64_t expiry_ms; /* of a delegation token */
};
/* For a server that gets the password itself. It takes milliseconds. Any thread. */
bool scram_account_has_password(const struct scram_account *account, enum scram_mechanism mechanism, struct slice password);
struct sasl_rules {
    bool is_enabled[SASL_MECHANISM_COUNT];
    const struct jaas_entry *plain; /* has an option user_NAME for each password */
    struct jwt_rules jwt;           /* its keys are NULL until they have come */
    struct kerberos_options kerberos;
    struct kerberos_rules *kerberos_names;
    /* A token names an unknown key. Returns whether newer keys are on their way. */
    bool (*renew_keys)(void *user);
    /* Returns ACCEPTED if there is such an account; the slices live until the next turn. With REFUSED, `server_key` is a secret that all
     * nodes share, or empty: the salt that is shown for the unknown name is made of it. */
    enum sasl_verdict (*find_account)(void *user, enum scram_mechanism mechanism, struct slice name, bool is_token,
                                      struct scram_account *account);
    void *user;
};

struct sasl_server {
    const struct sasl_rules *rules;
    enum sasl_mechanism mechanism;
    uint8_t random[SCRAM_RANDOM_BYTES];
    struct arena arena;
    /* Results. */
    struct slice user;      /* whom the client claims to be, as far as it has said */
    const char *principal;  /* ACCEPTED: "User:alice" */
    int64_t expiry_ms;      /* ACCEPTED: when the credential ends; 0: never */
    bool is_token;          /* of delegation */
    const char *wrong;      /* REFUSED, UNDECIDED: the true reason, for the log */
    const char *for_client; /* REFUSED: a text that does not tell whether the user exists */
    /* Between the two steps of SCRAM. */
    struct slice header, client_nonce, nonce, conversation;
    struct scram_account account;
};
void sasl_server_init(struct sasl_server *server, const struct sasl_rules *rules, enum sasl_mechanism mechanism,
                      const uint8_t random[static SCRAM_RANDOM_BYTES]);
void sasl_server_deinit(struct sasl_server *server);
/* To be called again only after SASL_GOES_ON, which comes once at most. The reply lives as long as the server. */
enum sasl_verdict sasl_server_step(struct sasl_server *server, struct slice message, int64_t wall_ms, struct slice *reply);
/* In its place for GSSAPI, whose steps the env takes. */
enum sasl_verdict sasl_server_judge_kerberos(struct sasl_server *server, const struct kerberos_step *step, struct slice *reply);
/* Reads the options of a Krb5LoginModule. `entry` and `service`, which is sasl.kerberos.service.name, may be NULL. Returns NULL, or what is
 * wrong. */
const char *sasl_kerberos_options(const struct jaas_entry *entry, const char *service, bool is_server, struct kerberos_options *options);

/* ---- the client: PLAIN and SCRAM ---- */

struct sasl_login {
    enum sasl_mechanism mechanism;
    const char *user, *password; /* with OAUTHBEARER, a name for messages and the token */
    bool is_token;
    struct kerberos_options kerberos;
    /* Salting the password takes milliseconds, so the last result is kept. */
    struct digest salted_for, salted_password;
};
struct sasl_client {
    struct sasl_login *login;
    struct arena arena;
    struct slice nonce, conversation;
    struct digest server_signature; /* size 0 before the second step of SCRAM */
};
/* Returns the first message. */
struct slice sasl_client_init(struct sasl_client *client, struct sasl_login *login, const uint8_t random[static SCRAM_RANDOM_BYTES]);
void sasl_client_deinit(struct sasl_client *client);
/* REFUSED: the server does not know the password, or does not speak SCRAM properly. */
enum sasl_verdict sasl_client_step(struct sasl_client *client, struct slice challenge, struct slice *reply);

#endif
