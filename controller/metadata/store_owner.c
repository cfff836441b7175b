/* See store_owner.h. */
#include "controller/metadata/store_owner.h"

#include "controller/metadata/feature_control.h"

Skiff__StoreOwnerRecord store_owner_to_record(const struct image_store_owner *owner)
{
    Skiff__StoreOwnerRecord record = SKIFF__STORE_OWNER_RECORD__INIT;
    record.sequence = owner->sequence;
    record.owner_id = owner->owner_id;
    record.generation = owner->generation;
    record.token = owner->token;
    record.next_generation = owner->next_generation;
    record.next_token = owner->next_token;
    record.is_recovered = owner->is_recovered;
    return record;
}

bool store_owner_from_record(const Skiff__StoreOwnerRecord *record, struct image_store_owner *owner)
{
    *owner = (struct image_store_owner){.sequence = record->sequence,
                                        .owner_id = record->owner_id,
                                        .generation = record->generation,
                                        .token = record->token,
                                        .next_generation = record->next_generation,
                                        .next_token = record->next_token,
                                        .is_recovered = record->is_recovered};
    bool is_next_above = owner->next_generation == 0 || owner->next_generation > owner->generation;
    return owner->sequence > 0 && owner->sequence <= STORE_GENERATION_MAX && owner->generation >= 0 && is_next_above &&
           owner->generation <= STORE_GENERATION_MAX && owner->next_generation <= STORE_GENERATION_MAX;
}

void records_add_store_owner(struct records *records, const struct image_store_owner *owner)
{
    Skiff__StoreOwnerRecord body = store_owner_to_record(owner);
    Skiff__MetadataRecord record = SKIFF__METADATA_RECORD__INIT;
    record.body_case = SKIFF__METADATA_RECORD__BODY_STORE_OWNER;
    record.store_owner = &body;
    records_add(records, &record);
    records_cut(records);
}

static bool has_owner_level(const struct image *image) { return image_feature_level(image, FEATURE_SKIFF) >= SKIFF_LEVEL_SAFE_DELETION; }

void store_owner_alter(struct control *control, const Skiff__StoreOwnerRecord *proposal)
{
    const struct image_store_owner *now = &control->image->store_owner;
    struct image_store_owner wanted;
    if (!has_owner_level(control->image) || !store_owner_from_record(proposal, &wanted)) return;
    bool keeps_id = now->owner_id == 0 || wanted.owner_id == now->owner_id;
    if (wanted.sequence == now->sequence + 1 && wanted.generation >= now->generation && keeps_id)
        records_add_store_owner(control->records, &wanted);
}

void store_owner_salvage(struct image *image)
{
    if (!has_owner_level(image)) return;
    image->store_owner.sequence++;
    image->store_owner.is_recovered = true;
}
