/* Durations, sizes and times as people write them: 7d, 10MB, 2026-12-27. No state: any thread. */
#ifndef SKIFF_BROKER_CLI_COMMAND_UNITS_H
#define SKIFF_BROKER_CLI_COMMAND_UNITS_H

#include "common/arena.h"
#include "common/attr.h"

#include <time.h>

#define UNITS_DURATION_HINT "a duration such as 500ms, 30s, 5m, 1h30m or 7d"
#define UNITS_TIME_HINT     "a time such as 2026-12-27, 2026-12-27T09:30, 2026-12-27T09:30:00+01:00 or 1h (ago)"

/* Numbers with the units ms, s, m, h, d and w: "90s", "1.5h", "1h30m". Only "0" needs no unit. */
NODISCARD bool units_parse_duration(struct slice text, int64_t *ms);
/* A number that is not negative, and optionally B, K, M, G or T. K, KB and KiB all mean 1024, as in Kafka's documentation. */
NODISCARD bool units_parse_bytes(struct slice text, int64_t *bytes);
/* A date with an optional time and zone (UTC without one), "now", milliseconds since 1970, or a duration before now. Milliseconds below
 * UNITS_BARE_TIME_MIN need "@" before them, since such a number is more likely seconds, or a duration without its unit. */
#define UNITS_BARE_TIME_MIN INT64_C(1000000000000)  /* September 2001 */
#define UNITS_BARE_TIME_MAX INT64_C(10000000000000) /* 2286: a larger number is more likely microseconds */
NODISCARD bool units_parse_time(struct slice text, int64_t now_ms, int64_t *ms);
/* What to tell a user who has given that time. NULL: it is not in the future. */
const char *units_future_note(struct arena *arena, int64_t ms, int64_t now_ms);

/* The value that a broker takes for a setting or a quota: "604800000" for retention.ms and "7d". The key's name decides on the unit. Any
 * other value is returned as it is, for the broker to judge. */
const char *units_setting_value(struct arena *arena, const char *key, const char *value);
/* The way back, for people: "7d" for retention.ms and "604800000". NULL if no larger unit gives the exact value. */
const char *units_setting_text(struct arena *arena, const char *key, struct slice value);

/* The time of one of the system's clocks. */
int64_t units_clock_us(clockid_t clock);
/* Cut to its two largest units: "3m20s". */
const char *units_duration_text(struct arena *arena, int64_t ms);
/* "2026-12-27 09:30:00Z" */
const char *units_time_text(struct arena *arena, int64_t ms);

#endif
