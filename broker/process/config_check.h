/* `skiff server --check-config`: finds what a start on this machine would refuse. It writes nothing, locks nothing and opens no port, so it
 * can run beside the node whose next config it checks. For the same reason it cannot tell whether a port is free. */
#ifndef SKIFF_BROKER_PROCESS_CONFIG_CHECK_H
#define SKIFF_BROKER_PROCESS_CONFIG_CHECK_H

#include "common/config/config.h"
#include "common/logger.h"

/* Takes a finished config. False: stderr says what is wrong. */
NODISCARD bool config_check(struct config *config, const struct logger *logger);
/* Logs config->findings. False: one of them stops this node, and stderr has it. */
NODISCARD bool config_check_findings(const struct config *config, const char *metadata_dir, const struct logger *logger);

#endif
