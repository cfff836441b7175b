/* The numbers in the field SkiffHistory of ReadHistory, with which the console gets a broker's last hour (broker/history/history.h). */
#ifndef SKIFF_PROTO_HISTORY_H
#define SKIFF_PROTO_HISTORY_H

#define HISTORY_MINUTES   60
#define HISTORY_MINUTE_MS 60000
#define HISTORY_UNKNOWN   (-1) /* the value while a broker does not have a series, as after a change of the leader */

enum history_scope { HISTORY_OF_NOTHING, HISTORY_OF_BROKER, HISTORY_OF_TOPIC, HISTORY_OF_GROUP };
/* The first three are counters. */
enum history_kind { HISTORY_RECORDS_IN, HISTORY_BYTES_IN, HISTORY_BYTES_OUT, HISTORY_END_OFFSET, HISTORY_COMMITTED_OFFSET };

#endif
