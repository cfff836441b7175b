/* Tells the user what a change of settings will delete, and asks. */
#ifndef SKIFF_BROKER_CLI_ADMIN_CONFIG_LOSS_H
#define SKIFF_BROKER_CLI_ADMIN_CONFIG_LOSS_H

#include "broker/cli/admin/config_edit.h"
#include "broker/client/views/record_loss.h"

/* clang-format off */
#define OPTION_KEEP_RECORDS_FOR(verbs) {"--keep-records", NULL, "fail if the new settings would delete records, even with --yes", .only_with = (verbs)}
/* clang-format on */
#define LOSS_JSON_KEY "records_to_delete"

/* record_loss_estimate() for an edit. The tool must be connected. */
void config_loss_estimate(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit, bool is_new,
                          struct record_losses *losses);
/* "about 3 record(s) of topic orders (by age)", for at least one entry. */
const char *config_loss_text(struct arena *arena, const struct record_losses *losses);
/* Whether the change may be made. With `must_ask`, Skiff's own commands need a yes. All others only print a note. */
NODISCARD bool config_loss_accept(struct tool *tool, const struct record_losses *losses, bool must_ask);
/* Estimates the loss and asks, before config_edit_apply(). `records` may be NULL; it gets their number, or LOSS_UNKNOWN. */
NODISCARD bool config_loss_check(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit,
                                 int64_t *records);
/* The same for topics that are to be created. */
NODISCARD bool config_loss_check_new(struct tool *tool, const char *const *names, size_t count, const struct config_edit *edit);

#endif
