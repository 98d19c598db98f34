/* Writes the metadata of tiered storage as ConfigRecords, for the controller. tier.h reads it, and
 * docs/on-disk-format.md lists the resources and keys. All functions add only the records that differ from `image`, and
 * copy their strings into the list's arena. */
#ifndef TIER_STORED_H
#define TIER_STORED_H

#include "common/metadata/log_starts.h"
#include "common/metadata/records.h"
#include "common/tier/backup_state.h"
#include "common/tier/earlier_copies.h"
#include "common/tier/ownership.h"
#include "common/tier/tier.h"

/* The marker with this id must be in the store. Zero removes the id. */
void tier_store_id_store(struct record_list *records, const struct image *image, struct uuid id);
void tier_ownership_store(struct record_list *records, const struct image *image,
                          const struct tier_ownership *ownership);
/* The controllers' last known addresses, each between two spaces. Null: none are recorded. */
struct string tier_owner_addresses(const struct image *image);
void tier_owner_addresses_store(struct record_list *records, const struct image *image, struct string addresses);
void tier_backup_state_store(struct record_list *records, const struct image *image,
                             const struct tier_backup_state *state);

/* A request with the offset 0 removes the topic's. */
void tier_backup_request_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                               struct backup_request request);
void tier_backup_outcome_store(struct record_list *records, const struct image *image,
                               struct topic_partition partition, int64_t request, enum backup_outcome outcome);
/* `former`: the copies are those from before an undelete. */
void tier_copy_list_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                          const struct copy_list *list, bool former);
void tier_restore_source_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                               struct restore_source source);

/* Stores or, without `present`, removes it. It is held or listed as its `listed_ms` says. A held one is identified by
 * its start, and a listed one by its cause, start and backup. */
void tier_removal_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                        const struct removal *removal, bool present);
/* For tier_restored_removal. */
void tier_restored_removal_store(struct record_list *records, const struct image *image,
                                 struct topic_partition partition, const struct removal *removal);
/* `partition` is -1 for a notice about the whole topic. */
void tier_notice_store(struct record_list *records, const struct image *image, enum backup_notice kind,
                       struct string topic, int32_t partition, struct string text);
/* Removes the notices, or as many as fit into a metadata batch. */
void tier_notices_clear(struct record_list *records, const struct image *image);

/* For tier_was_turned_off. */
void tier_turned_off_store(struct record_list *records, const struct image *image, struct uuid topic_id);
/* For tier_was_used. A topic needs this before anything else is stored under its id. */
void tier_used_store(struct record_list *records, const struct image *image, struct uuid topic_id);
void tier_former_id_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                          struct uuid former_id);
void tier_undelete_offset_store(struct record_list *records, const struct image *image,
                                struct topic_partition partition, int64_t offset);
/* For tier_download, tier_undelete_offset and tier_chosen_copy. */
void tier_download_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                         const struct restored_partition *download, const struct chosen_copy *chosen);
/* Undoes that, so that another copy is looked up, and tells the original's leader of the damage. */
void tier_download_reject(struct record_list *records, const struct image *image, struct topic_partition partition,
                          struct rejected_copy rejected);
/* It must end no later than the topic. */
void tier_undeleting_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                           bool undeleting);
/* -1 releases the copies. */
void tier_kept_copies_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                            int64_t expires_ms);
/* Unconditionally. The manifest's name has at most TIER_NAME_MAX bytes. */
void tier_pointer_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                        const struct tier_pointer *pointer);

void tier_tombstone_store(struct record_list *records, const struct image *image,
                          const struct tier_tombstone *tombstone);
/* The configs that were set on a deleted topic. False if `index` is past the last one. */
void tier_tombstone_config_store(struct record_list *records, const struct image *image, struct uuid topic_id,
                                 struct config_image config);
bool tier_tombstone_config_at(const struct image *image, struct uuid topic_id, size_t index,
                              struct config_image *config);
/* What DeleteRecords had deleted of a deleted topic beyond its pointer's start; offset 0: nothing. */
void tier_log_start_store(struct record_list *records, const struct image *image, struct topic_partition partition,
                          struct log_start start);
struct log_start tier_log_start(const struct image *image, struct topic_partition partition);

/* Removes all that is stored under the id, with one record. */
void tier_topic_forget(struct record_list *records, const struct image *image, struct uuid topic_id);

#endif
