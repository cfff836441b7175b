/* The nodes have an authorizer and an audit log, and mostly SASL. An admin creates and deletes ACLs, SCRAM credentials and delegation
 * tokens, while a user without privileges logs in with any of them and tries requests. metadata_history.h has more invariants.
 *
 * A node must decide by metadata that is no older than its process, and no older than what it had when it was asked.
 *
 *   U-DENY   a request is allowed only if the ACLs allow it
 *   U-ALLOW  a request is denied only if they do not, or by a controller that is still catching up
 *   U-LOGIN  a login succeeds with a valid credential, and with no other
 *   U-AUDIT  denials, refused logins and changes are in the audit log, and no password is */
#ifndef SKIFF_TESTS_SIM_FEATURES_SECURITY_ACLS_H
#define SKIFF_TESTS_SIM_FEATURES_SECURITY_ACLS_H

#include "tests/sim/features/security/security.h"

#define JWKS_URL     "https://issuer/keys" /* a document of sim_tls.h */
#define JWT_ISSUER   "issuer"
#define JWT_AUDIENCE "skiff"
#define TOKEN_SECRET "secret-" PLAIN_PASSWORD
#define YEAR_MS      (INT64_C(365) * 24 * 3600 * 1000) /* more than any wall clock is wrong by */

enum {
    OBJECT_ACLS,      /* a field for each of `candidates`: whether it exists */
    OBJECT_PASSWORDS, /* for each mechanism of SCRAM, the number of the user's password; 0: none */
    OBJECT_TOKENS,    /* the state of each token, in the order of their creation */
    ACLS_OBJECT_COUNT
};

struct acls {
    struct metadata_history history;
    struct admin_session admin, prober, visitor; /* the visitor logs in anew for each request */
    struct acl candidates[OBJECT_FIELDS];
    bool allows_without_acl, brokers_use_scram, has_oauth;
    int64_t reauth_ms;
    char token_ids[OBJECT_FIELDS][UUID_TEXT_SIZE];
    uint32_t token_count;
    /* The visitor's credential is valid while that field has one of the values. */
    struct credential {
        uint32_t object, field, valid_values;
        char password[256];
    } credential;
    int64_t denial_audited_us, refusal_audited_us, change_audited_us;
    int64_t catching_up_us[WORKLOAD_NODES_MAX]; /* until when each controller let only super users in */
    int64_t refusals_paid_us;                   /* when the lines about refusals so far would be written at half the log's limit */
    int64_t probed_us;                          /* when the last request was sent that was allowed or denied */
    uint64_t allowed, denied, logins, refused_logins;
};
static inline struct acls *acls_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_ACLS); }

/* The audit log limits its rate, and the handshakes that fail with a wrong certificate can use that up. */
static inline bool acls_is_refusal_audited(const struct admin_session *session, int64_t audited_us)
{
    return audited_us >= session->sent_us || acls_of(session->cluster)->refusals_paid_us > session->sent_us + SIM_SECOND;
}

/* acls_rules.c */
void acls_draw_candidates(struct acls *acls, struct prng *prng);
void acls_read_rules(const struct acls *acls, const struct image *image, struct object_state *state);
/* The model's decision about the probing user. */
bool acls_allow(const struct acls *acls, const struct object_state *state, enum acl_operation operation, enum acl_resource resource,
                struct slice name);
bool acls_allow_some_topic(const struct acls *acls, const struct object_state *state, enum acl_operation operation);
session_step_fn acls_create, acls_delete, acls_describe;

/* acls_probes.c */
session_step_fn acls_probe;
session_check_fn acls_check_probe;
/* The oldest metadata by which the session's target may let somebody in. */
int64_t acls_oldest_index(const struct admin_session *session);

/* acls_logins.c */
void acls_read_credentials(struct acls *acls, const struct image *image, struct object_state *states);
void acls_serve_issuer_keys(struct sim *sim, bool is_up);
session_step_fn acls_alter_user, acls_describe_users, acls_alter_token, acls_describe_tokens, acls_visit;
void acls_on_failed_visit(struct admin_session *session, enum err err);

#endif
