/* The metadata's side of the object store's owner object (struct image_store_owner). Control functions: see control.h. */
#ifndef SKIFF_CONTROLLER_METADATA_STORE_OWNER_H
#define SKIFF_CONTROLLER_METADATA_STORE_OWNER_H

#include "controller/metadata/control.h"

#define STORE_GENERATION_MAX (INT64_MAX / 2)

/* Ignores a proposal that is out of date. Brokers learn the outcome from the metadata. */
void store_owner_alter(struct control *control, const Skiff__StoreOwnerRecord *proposal);
/* For `skiff recover`. */
void store_owner_salvage(struct image *image);

Skiff__StoreOwnerRecord store_owner_to_record(const struct image_store_owner *owner);
/* False: the record makes no sense. */
NODISCARD bool store_owner_from_record(const Skiff__StoreOwnerRecord *record, struct image_store_owner *owner);
void records_add_store_owner(struct records *records, const struct image_store_owner *owner);

#endif
