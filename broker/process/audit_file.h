/* The file of the audit log. It is renamed to FILE.1 at audit.log.max.bytes, so the log takes twice that at most. Any thread may write. */
#ifndef SKIFF_BROKER_PROCESS_AUDIT_FILE_H
#define SKIFF_BROKER_PROCESS_AUDIT_FILE_H

#include "common/config/config.h"
#include "controller/security/audit.h"

/* Leaves the sink empty if audit.log.file is not set. False: stderr says why. The config and the logger must outlive the sink. */
NODISCARD bool audit_file_open(const struct config *config, const struct logger *logger, struct audit_sink *sink);
void audit_file_close(const struct audit_sink *sink);

#endif
