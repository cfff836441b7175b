/* The tables of `skiff consumer-groups` in their three styles: Skiff's, Kafka's to the blank, and JSON. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_TABLE_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_TABLE_H

#include "broker/cli/command/table.h"

enum group_style { GROUP_STYLE_SKIFF, GROUP_STYLE_KAFKA, GROUP_STYLE_JSON };
enum group_table { GROUP_TABLE_LIST, GROUP_TABLE_OFFSETS, GROUP_TABLE_MEMBERS, GROUP_TABLE_STATE, GROUP_TABLE_RESULTS };

/* JSON has an object for each row, whose keys are the titles in small letters. */
void group_table_print(const struct table *table, enum group_table kind, enum group_style style);

#endif
