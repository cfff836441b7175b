/* What a migration has found, for its report. A *refusal* stops it; a *remark* does not. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_FINDINGS_H
#define SKIFF_BROKER_CLI_MIGRATE_FINDINGS_H

#include "common/attr.h"
#include "common/writer.h"

#define FINDINGS_SHOWN_MAX 50

struct finding_list {
    struct writer lines; /* of the first FINDINGS_SHOWN_MAX */
    size_t count;
};
struct findings {
    struct finding_list refusals, remarks;
};

void findings_init(struct findings *findings);
void findings_deinit(struct findings *findings);
/* Returns false, for callers that end with it. */
bool findings_refuse(struct findings *findings, const char *format, ...) PRINTF_LIKE(2, 3);
void findings_remark(struct findings *findings, const char *format, ...) PRINTF_LIKE(2, 3);
void findings_print(const struct findings *findings);

#endif
