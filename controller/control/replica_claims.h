/* Which replicas of a registering broker still hold all that they held (D-CLAIM). Each of its log directories lists its replicas.
 *
 *   1. A listed replica keeps its claim if it is not damaged, its directory has the last broker epoch in which the replica served, and
 *      nothing was lost in memory: the directory was closed cleanly, or the broker flushed before it acknowledged.
 *
 *   2. A replica that is not listed is new, and keeps its claim, if all directories of the last registration are back and up to date.
 *
 *   3. Otherwise it may be in a directory that is offline, if the broker has one. It is offline, too, and is judged at a later
 *      registration. That includes one whose files are reported gone, because it may just have moved there.
 *
 *   4. Otherwise it is lost. Its empty replacement leads only after it has caught up, or by an unclean election. */
#ifndef SKIFF_CONTROLLER_CONTROL_REPLICA_CLAIMS_H
#define SKIFF_CONTROLLER_CONTROL_REPLICA_CLAIMS_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"

/* Refuses a broker that lists an outdated copy of a needed replica while a directory is offline. With a new broker epoch, that copy would
 * win against the current one when the directory is back. `before` may be NULL. */
struct refusal replica_claims_check(struct control *control, const struct image_broker *before,
                                    const Skiff__RegisterBrokerRequest *request);
/* Takes the broker out of all ISRs, and its replicas without a claim out of the ELRs, too. Returns how many have lost their claim.
 * `has_all_directories` is the condition of rule 2. */
uint32_t replica_claims_judge(struct control *control, const struct image_broker *before, const Skiff__RegisterBrokerRequest *request,
                              bool has_all_directories);

#endif
