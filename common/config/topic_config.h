/* The settings of a topic, from the table topic_config.def. The broker's handlers describe them, the controller checks new values. */
#ifndef SKIFF_COMMON_CONFIG_TOPIC_CONFIG_H
#define SKIFF_COMMON_CONFIG_TOPIC_CONFIG_H

#include "common/config/config.h"

#define SUBJECT_STRATEGY(name) "io.confluent.kafka.serializers.subject." name "Strategy"
#define SUBJECT_STRATEGIES     SUBJECT_STRATEGY("TopicName") "|" SUBJECT_STRATEGY("RecordName") "|" SUBJECT_STRATEGY("TopicRecordName")

enum topic_config {
#define TOPIC_CONFIG(id, name, type, default_text, range, use, broker_name, doc) TOPIC_CONFIG_##id,
#include "common/config/topic_config.def"
#undef TOPIC_CONFIG
    TOPIC_CONFIG_COUNT
};
extern const struct setting topic_config_table[TOPIC_CONFIG_COUNT];

/* The broker setting that gives the default; CONFIG_COUNT if there is none. */
enum config_key topic_config_broker_key(enum topic_config key);
/* The value of a node's file for topics without a value of their own, in the unit of the topic's setting: log.retention.hours=1 gives
 * retention.ms 3600000. Null if the file has none. *name is the name of the setting in the file. */
struct slice topic_config_of_file(const struct config *file, enum topic_config key, struct arena *arena, const char **name);

static inline bool topic_config_is_of_tables(const struct setting *setting)
{
    return setting >= &topic_config_table[TOPIC_CONFIG_ICEBERG_COMMIT_MS] &&
           setting <= &topic_config_table[TOPIC_CONFIG_ICEBERG_VALUE_FIELD];
}

static inline bool topic_config_is_of_delays(const struct setting *setting)
{
    return setting == &topic_config_table[TOPIC_CONFIG_SHARE_DELAY_MS] ||
           setting == &topic_config_table[TOPIC_CONFIG_SHARE_DELAY_HEADERS_ENABLE];
}

static inline bool topic_config_is_of_schemas(const struct setting *setting)
{
    ptrdiff_t key = setting - topic_config_table;
    return key == TOPIC_CONFIG_SCHEMA_CHECK || key == TOPIC_CONFIG_SCHEMA_CHECK_KEYS ||
           (key >= TOPIC_CONFIG_CONFLUENT_KEY_VALIDATION && key <= TOPIC_CONFIG_CONFLUENT_VALUE_STRATEGY);
}
bool topic_is_of_coordinators(struct slice topic);
/* The topics of the coordinators and of the registry. */
bool topic_is_written_by_brokers(struct slice topic);

#endif
