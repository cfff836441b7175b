/* The topics, users, ACLs and quotas of a cluster, or of a file that describes them. Everything lives in the tool's arena.
 *
 * In this folder a function that returns false has printed why. */
#ifndef SKIFF_BROKER_CLI_APPLY_STATE_H
#define SKIFF_BROKER_CLI_APPLY_STATE_H

#include "broker/cli/admin/config_quotas.h"
#include "controller/metadata/acl.h"

#define STATE_UNSET (-1) /* of a number that the file leaves to the cluster */

/* In the order in which they are created. Topics are deleted first and ACLs last, since the deletions may need the ACLs. */
enum state_kind { STATE_TOPIC, STATE_QUOTA, STATE_USER, STATE_ACL, STATE_KINDS };
/* The key in the file: "topics". */
const char *state_section_name(enum state_kind kind);
/* "topic" */
const char *state_kind_name(enum state_kind kind);

struct state_setting {
    const char *name, *value;
};

struct state_entry {
    enum state_kind kind;
    struct slice key;  /* equal for entries that are the same thing */
    const char *title; /* for people; of a topic or a user, its name */
    size_t line;       /* in the file */
    /* A topic's own settings, the limits of a quota, or the SCRAM mechanisms of a user, with empty values. Sorted by name. */
    struct state_setting *settings;
    size_t setting_count;
    union {
        struct {
            int32_t partitions, replication_factor;
            int32_t thinnest;   /* in the cluster: the first partition with that few replicas */
            bool may_have_more; /* partitions */
            bool is_internal;   /* in the cluster: a coordinator keeps its state in it */
        } topic;
        struct quota_subject quota;
        struct {
            const char *password; /* NULL: the file leaves it as it is */
            bool has_other_password;
        } user;
        struct acl acl;
    };
};

struct state_section {
    bool is_present;
    struct names kept; /* the patterns that the file has for this section under `keep` */
    struct state_entry *at;
    size_t count, capacity;
};

struct cluster_state {
    struct arena *arena;
    const char *path; /* NULL: it is the cluster's, or the one topic of `skiff topic apply` */
    struct state_section sections[STATE_KINDS];
};

/* Adds a copy, and sets its key and title. A topic or a user comes with its title. */
void state_add(struct cluster_state *state, struct state_entry entry);
/* Sorts the entries by key, and their settings by name. */
void state_sort(struct cluster_state *state);
/* These two search what is sorted, and return NULL if it is not there. */
struct state_entry *state_find(const struct cluster_state *state, enum state_kind kind, struct slice key);
const char *state_find_setting(const struct state_entry *entry, const char *name);

/* The file's keys for an ACL's resource, and for a part of a quota's entity: "transactionalId", "clientId", "defaultClientId". */
const char *state_acl_resource_key(enum acl_resource resource);
struct state_quota_key {
    const char *type, *key, *default_key;
};
#define STATE_QUOTA_KEY_COUNT 3
extern const struct state_quota_key STATE_QUOTA_KEYS[STATE_QUOTA_KEY_COUNT];
/* The same text for equal numbers. */
const char *state_quota_text(struct arena *arena, double value);
/* Whether the cluster manages this topic or this setting itself. These are neither exported nor pruned. */
bool state_is_internal_topic(const char *name);
bool state_is_internal_setting(const char *name);

/* ---- state_read.c ---- */

NODISCARD bool state_read_file(struct tool *tool, const char *path, struct cluster_state *state);

/* ---- state_fetch.c ---- */

/* Fetches the sections that are marked as present. With `wanted` NULL, it leaves out the ACLs of a cluster without an authorizer. Otherwise
 * it fetches only the settings of the topics in `wanted`, and sets has_other_password there. */
NODISCARD bool state_fetch(struct tool *tool, const struct cluster_state *wanted, struct cluster_state *state);

/* ---- state_print.c ---- */

/* Prints a file for state_read_file(), in YAML or with --json in JSON. */
void state_print(struct tool *tool, const struct cluster_state *state);

#endif
