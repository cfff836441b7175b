/* What a run shows: progress and events on stderr, the verdict on stdout. With --json all of it goes to stdout. */
#ifndef SKIFF_BROKER_CLI_VERIFY_REPORT_H
#define SKIFF_BROKER_CLI_VERIFY_REPORT_H

#include "broker/cli/verify/verifier.h"

void verify_report_event(const struct verifier *v, const char *format, ...) PRINTF_LIKE(2, 3);
void verify_report_finding(const struct verifier *v, const struct judge_finding *finding);
/* Call it once a second. */
void verify_report_progress(const struct verifier *v, const struct judge_totals *totals);
/* `obstacle` is why the check is incomplete, or NULL. Returns the exit status. */
int verify_report_verdict(struct verifier *v, const char *obstacle);
/* In the text format of Prometheus. Any thread. */
void verify_report_metrics(struct verifier *v, FILE *out);

#endif
