/* What the files of the shell share. See coordinator_shell.h. */
#ifndef SKIFF_BROKER_COORDINATORS_RUNTIME_SHELL_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_RUNTIME_SHELL_INTERNAL_H

#include "broker/coordinators/runtime/coordinator_shell.h"

#define NO_OFFSET (-1)

/* shell_load.c */
void office_begin_loading(struct office *office, int64_t now_us);
void office_end_loading(struct office *office);

/* shell_store.c */
void office_begin_storing(struct office *office);
void office_end_storing(struct office *office, int64_t now_us);
void shell_init_stores(struct coordinator_shell *shell);
void shell_deinit_stores(struct coordinator_shell *shell);

#endif
