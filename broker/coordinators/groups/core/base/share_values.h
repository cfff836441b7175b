/* Converts between the values of a share group's records and those of a consumer group, which have more fields. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_SHARE_VALUES_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_SHARE_VALUES_H

#include "broker/coordinators/groups/core/base/group_records.h"

union share_value {
    struct share_group_metadata_value epoch;
    struct share_group_member_metadata_value profile;
    struct share_group_current_member_assignment_value holding;
};

/* Whether the message is one of those three. */
bool share_value_differs(enum kmsg kmsg);
/* The result points into `from` and into the arena. */
void share_value_widen(enum kmsg kmsg, const union share_value *from, struct arena *arena, union consumer_value *to);
void share_value_narrow(enum kmsg kmsg, const union consumer_value *from, struct arena *arena, union share_value *to);

#endif
