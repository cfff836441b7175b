/* The only way an image changes: committed batches, in log order.
 *
 * A batch is decoded and checked as a whole first. An unknown record, version or field gives ERR_CORRUPT with a text, and leaves the image
 * as it was. The replica must stop there, because it cannot know the state after that batch. A record that contradicts the image (an epoch
 * that goes back, a partition of a missing topic) gives ERR_CORRUPT, too: this log is not the one that built the image. After that nothing
 * may use the image any more. */
#ifndef SKIFF_CONTROLLER_METADATA_REPLAY_H
#define SKIFF_CONTROLLER_METADATA_REPLAY_H

#include "common/attr.h"
#include "common/err.h"
#include "controller/metadata/delta.h"

#define REPLAY_ERROR_MAX 160

/* `batch` is the entry at `index`, which must be greater than image->index. `delta` takes what changed. An empty batch only
 * moves the index. `why` (may be NULL) gets the reason of a failure. */
enum err image_replay(struct image *image, struct slice batch, int64_t index, struct image_delta *delta, char why[REPLAY_ERROR_MAX]);

#endif
