/* A node's settings: server.properties with Kafka's names, types and defaults (config.def), checked when they are read.
 *
 * Order: config_init(), config_load() of a file, config_override() for each --override, config_fill(), config_finish(). A wrong value ends
 * the start with one line that says where it stands and what is allowed. The code that starts the node owns the struct; afterwards it is
 * read-only. */
#ifndef SKIFF_COMMON_CONFIG_CONFIG_H
#define SKIFF_COMMON_CONFIG_CONFIG_H

#include "common/arena.h"
#include "common/budget.h"
#include "common/config/providers.h"
#include "common/config/setting.h"
#include "common/err.h"

#define CONFIG_LINE_MAX 512

enum config_key {
#define CONFIG(id, name, type, default_text, range, use, doc) CONFIG_##id,
#include "common/config/config.def"
#undef CONFIG
    CONFIG_COUNT
};
#define CONFIG_FIRST_OF_SKIFF CONFIG_ADVERTISE /* Kafka has none of the settings from this one on */
extern const struct setting config_table[CONFIG_COUNT];

struct config_value {
    struct slice text; /* NUL-terminated; null: not set and no default */
    int64_t number;    /* of numbers and booleans */
    bool is_set;       /* by the file or an override */
    bool is_provided;  /* by a config provider, so it may be secret */
    bool is_unfilled;  /* its value is among the unfilled_lines, until config_fill() */
};
struct config_line {
    const struct config_line *next;
    const char *where, *name, *value;
};
struct config {
    struct config_value values[CONFIG_COUNT];
    struct listener_setting *listener_settings; /* listener_settings.h */
    struct slice jaas_file;                     /* the text of Java's JAAS file, if KAFKA_OPTS names one */
    struct slice java_options;                  /* KAFKA_OPTS */
    struct slice ticket_key;                    /* random bytes of this process (controller/security/act_as.h); may be empty */
    const struct config_line *other_lines;      /* below config.providers and listener.name, and not in the table; the last one first */
    const struct config_line *unfilled_lines;   /* with placeholders; the last one first */
    const struct provider_reader *reader;       /* NULL until config_fill() */
    const struct config_finding *findings;      /* review.h */
    struct arena arena;
    /* Gets one line for each thing that a person should know: unknown names, names without effect, old names. */
    void (*on_warning)(void *user, const char *line);
    void *user;
    char error[CONFIG_LINE_MAX]; /* why the last call failed */
    bool has_unknown_name;
    bool has_zookeeper;          /* a setting of ZooKeeper other than zookeeper.connect is there */
    bool is_legacy;              /* zookeeper.connect alone says which cluster this node belongs to; set by config_finish() */
    /* The memory that the system allows this process; 0: no limit. To be set before config_finish(), since a default depends on it. */
    int64_t memory_limit_bytes;
};

void config_init(struct config *config, void (*on_warning)(void *user, const char *line), void *user);
void config_deinit(struct config *config);
/* `file` is the name of the file, for messages. */
enum err config_load(struct config *config, const char *file, struct slice text);
/* Takes one "key=value". An error calls it an override. */
enum err config_override(struct config *config, const char *assignment);
/* Fills in the placeholders of config.providers, and checks these values. */
enum err config_fill(struct config *config, const struct provider_reader *reader);
struct providers config_providers(const struct config *config);
/* Turns old names into new ones, and refuses settings that contradict each other. */
enum err config_finish(struct config *config);
/* Makes relative paths begin at `directory`, so that they can be used from anywhere. */
void config_resolve_paths(struct config *config, const char *directory);

static inline int64_t config_number(const struct config *config, enum config_key key) { return config->values[key].number; }
static inline bool config_flag(const struct config *config, enum config_key key) { return config->values[key].number != 0; }
/* NULL when there is none. */
static inline const char *config_text(const struct config *config, enum config_key key) { return (const char *)config->values[key].text.p; }
static inline bool config_is_set(const struct config *config, enum config_key key) { return config->values[key].is_set; }
static inline int32_t config_node_id(const struct config *config) { return (int32_t)config_number(config, CONFIG_NODE_ID); }
/* `config` may be NULL. */
static inline size_t config_budget(const struct config *config, enum budget budget)
{
    return config ? budget_size(budget, config->memory_limit_bytes, config_number(config, CONFIG_NUM_SHARDS)) : budget_size(budget, 0, 1);
}

/* What somebody meant otherwise who wrote this value into a file: quotes around it, a comment behind it. NULL: nothing. */
const char *config_slip(struct slice text);
/* For an unknown key that may contain a secret because its "=" is missing: the name to show in its place. Otherwise NULL. */
const char *config_secret_in_key(struct slice key);

/* Each of these can be set under several names. */
int64_t config_retention_ms(const struct config *config);
int64_t config_segment_ms(const struct config *config);
int64_t config_segment_jitter_ms(const struct config *config);
/* log.dirs, else log.dir: a comma-separated list. */
struct slice config_log_dirs(const struct config *config);
/* "controller" or "broker" is among the process.roles. */
bool config_has_role(const struct config *config, const char *role);

#endif
