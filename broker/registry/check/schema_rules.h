/* What a topic's settings demand of its keys and values. No state: any thread. */
#ifndef SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_RULES_H
#define SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_RULES_H

#include "common/arena.h"
#include "common/limits.h"
#include "controller/metadata/image.h"

enum record_side { RECORD_KEY, RECORD_VALUE, RECORD_SIDES };
enum schema_check { SCHEMA_CHECK_NONE, SCHEMA_CHECK_ID, SCHEMA_CHECK_CONTENT };
/* Confluent's subject name strategies: "orders-value", "com.acme.Order", "orders-com.acme.Order". */
enum subject_strategy { SUBJECT_BY_TOPIC, SUBJECT_BY_RECORD, SUBJECT_BY_TOPIC_AND_RECORD };

struct schema_rules {
    struct {
        enum schema_check check;
        enum subject_strategy strategy;
    } sides[RECORD_SIDES];
    char topic[TOPIC_NAME_MAX + 1];
};

/* In `arena`. NULL if the topic checks nothing. */
const struct schema_rules *schema_rules_read(const struct image_topic *topic, struct arena *arena);

#endif
