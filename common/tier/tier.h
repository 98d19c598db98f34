/* Tiered storage in the metadata, and the rules that nodes, controllers and tools share
 * (docs/decisions/0064-tiered-metadata.md). The structures are generated from common/wire/schema/tier.kmsg, which
 * explains their fields; initialize each with its _init function. Strings that are read from an image are borrowed from
 * it. The topic settings are in common/config/cluster/topic_config.h.
 *
 *     stored topic --DeleteTopics--> tombstone --ERASE, PURGE--> erasing --ERASED--> forgotten
 *           ^-- with a new topic id --UNDELETE--'
 *
 *     commit a pointer          AlterPartition v3: tier_proposals -> tier_errors
 *     make another change       IncrementalAlterConfigs v1: tier_change_request -> tier_change_result_of
 *     delete and erase a topic  DeleteTopics v4+: purge -> undelete_ms
 *     list the tombstones       DescribeCluster: include_deleted_topics -> deleted_topics
 *     get a node's status       DescribeCluster: tier_query -> tier_report */
#ifndef TIER_TIER_H
#define TIER_TIER_H

#include "common/base/arena.h"
#include "common/metadata/image.h"
#include "common/metadata/restored_partitions.h"
#include "common/metadata/topic_partition.h"

#include "wire/tier.h"

struct acl_view;
struct incremental_alter_configs_request;
struct incremental_alter_configs_response;

#define TIER_NAME_MAX 255 /* bytes of an object's name in the metadata; printable ASCII without spaces */
#define TIER_REQUEST_VERSION 1
/* Of one tiered topic, so that one metadata batch undeletes it. */
#define TIER_PARTITIONS_MAX 10000
/* The leader epochs of an undeleted topic begin so far above its old ones. */
#define TIER_UNDELETE_EPOCH_JUMP 1000

/* --- the store --- */

/* The id in the marker object of the cluster's store. Zero: there is none yet, and no topic can use a store. */
struct uuid tier_store_id(const struct image *image);
/* Whether anything depends on that store: a tiered topic, one with whole copies, a pointer or a tombstone.
 * Takes time in proportion to the partitions that have ever been tiered. */
bool tier_store_is_needed(const struct image *image);

/* --- topics --- */

/* Whether the topic has remote.storage.enable, or remote.backup.enable of its own or by default. Never both. */
bool tier_is_enabled(const struct image *image, struct string topic);
bool tier_backup_is_enabled(const struct image *image, struct string topic);
/* Whether log.remote.backup.enable is in effect (controller/state/tier/backup_default.h). */
bool tier_backup_is_default(const struct image *image);
/* Whether that default decides for the topic: it is neither internal nor tiered, and has no value of its own. */
bool tier_follows_backup_default(const struct image *image, struct string topic);
/* Whether the topic, which may be deleted, has ever had either setting, so that the store may hold objects of it. */
bool tier_was_used(const struct image *image, struct uuid topic_id);
/* Whether the topic was tiered and then turned that off, which permits the deletion of its tiered objects. */
bool tier_was_turned_off(const struct image *image, struct uuid topic_id);
/* Whether one of the topic's pointers names a manifest. */
bool tier_has_objects(const struct image *image, const struct topic_image *topic);
/* For how long the topic could be undeleted if it were deleted now, given its remote.undelete.ms; 0: not at all. */
int64_t tier_undelete_ms(const struct image *image, struct string topic, int64_t setting_ms);

/* The ids that a topic or tombstone had before it was undeleted, in no order; zero if `index` is past the last one.
 * The objects under these ids are its own, and are erased with it. */
struct uuid tier_former_id_at(const struct image *image, struct uuid topic_id, size_t index);
/* The id of the topic or tombstone that has this former id; zero: none. Visits all topics that tier_was_used. */
struct uuid tier_successor(const struct image *image, struct uuid former_id);
/* The offset at which the partition continued when its topic was last undeleted; 0 if it never was. -1: its whole
 * copy has yet to be looked up. */
int64_t tier_undelete_offset(const struct image *image, struct topic_partition partition);

/* --- whole copies --- */

/* A topic keeps the copies that it no longer renews for a while: its own after remote.backup.enable was turned off, and
 * those of its former ids after an undelete. Returns when TIER_ERASE may end that; -1: it keeps none. */
int64_t tier_kept_copies_expiry(const struct image *image, struct uuid topic_id);
/* Whether the topic is not tiered, and makes or keeps whole copies, from which it would be restored or undeleted. */
bool tier_has_copies(const struct image *image, const struct topic_image *topic);
/* The ids for which tier_was_used holds; zero if `index` is past the last one. */
struct uuid tier_used_at(const struct image *image, size_t index);
/* Whether the topic was undeleted or restored from whole copies, and a partition has yet to get its first leader. */
bool tier_is_undeleting(const struct image *image, struct uuid topic_id);
/* Those topics; NULL if `index` is past the last one. */
const struct topic_image *tier_undeleting_at(const struct image *image, size_t index);
/* Whether the partition was last undeleted from a whole copy, which may have been empty. */
bool tier_undeleted_has_copy(const struct image *image, struct topic_partition partition);
/* The end of the whole copy from which the partition was last undeleted; 0: there was none. */
int64_t tier_undeleted_copy_end(const struct image *image, struct topic_partition partition);
/* What the replicas download after a restore from the store, or while the topic is undeleting; all zero: nothing. */
struct restored_partition tier_download(const struct image *image, struct topic_partition partition);

/* --- pointers --- */

/* The committed pointer of a partition of a topic or tombstone. Returns whether it names a manifest; if not, its
 * offsets mean nothing. A pointer of a topic that is no longer tiered is not to be read from: it only says that the
 * leader has yet to erase the objects, and then to commit a pointer without a manifest. Until all have, the topic
 * cannot be tiered again. */
bool tier_pointer_find(const struct image *image, struct topic_partition partition, struct tier_pointer *pointer);
bool tier_pointer_equal(const struct tier_pointer *a, const struct tier_pointer *b);
/* The controller's verdict on a proposal, after it has checked the leader (NOT_LEADER_OR_FOLLOWER) and that the
 * partition exists (UNKNOWN_TOPIC_OR_PARTITION). The partition epoch plays no part.
 *
 *     NONE                    committed, also if it had been before
 *     INVALID_UPDATE_VERSION  the sequence is not the next one: another proposal has won
 *     POLICY_VIOLATION        a tiered topic would lose its manifest, or another topic would get a new one
 *     INVALID_REQUEST         the pointer is malformed, or its start or end is below the present one; only a repair, in
 *                             a later generation, may lower the end
 *
 * After a lost response the proposal may still be committed, until the sequence or the leader epoch has moved on. */
int16_t tier_pointer_judge(const struct tier_pointer *present, const struct tier_pointer *next, bool enabled);
/* For image_changes.config_changed. True if the resource belongs to a topic or tombstone; partition->index is then
 * that of a changed pointer, or -1. A change of the store's id has the type CONFIG_TIER_CLUSTER. */
bool tier_resource_partition(enum config_resource type, struct string resource, struct topic_partition *partition);

/* --- tombstones --- */

/* The warning for an undeletion with `backup_incomplete`. It takes the topic's name. */
#define TIER_INCOMPLETE_BACKUP_FORMAT                                                                                  \
    "the backup before the deletion of %.*s was not complete, so its newest records may be lost"

/* Ascending by the text of the id. False if there is none. */
size_t tier_tombstone_count(const struct image *image);
bool tier_tombstone_at(const struct image *image, size_t index, struct tier_tombstone *tombstone);
bool tier_tombstone_find(const struct image *image, struct uuid topic_id, struct tier_tombstone *tombstone);
/* The node that is to send TIER_ERASE when the tombstone has expired by its own clock, to delete the objects once
 * `erasing` is in its image, and to send TIER_ERASED. -1: all nodes are fenced. Two nodes at once do no harm. */
int32_t tier_eraser(const struct image *image, struct uuid topic_id);

/* How far a node has erased a purged topic. The values are sent. The highest one of all nodes counts. */
enum tier_erasure {
    TIER_ERASURE_UNKNOWN, /* the node's release does not report it */
    TIER_ERASURE_NEEDLESS, /* according to the node's metadata, the store has nothing of the topic */
    TIER_ERASURE_WAITING,
    TIER_ERASURE_WORKING,
    TIER_ERASURE_FAILING,
    TIER_ERASURE_BLOCKED, /* until an operator acts, or a grace period ends */
    TIER_ERASURE_DONE,
};

/* Whether `rights` has Describe on the cluster or on the name. */
bool tier_tombstone_is_visible(const struct acl_view *rights, struct string name);
/* Copies the visible tombstones into `arena`, the newest first. Returns their number. Their `bytes` are -1 unless
 * `rights` has Describe on the cluster, like every size. */
int32_t tier_tombstones_list(const struct image *image, const struct acl_view *rights, struct arena *arena,
                             struct tier_tombstone **tombstones);

/* --- changes --- */

/* The values are sent. Each operation reads the named fields of struct tier_change, and may be repeated after a lost
 * response. UNKNOWN_TOPIC_ID: there is no such tombstone. */
enum tier_operation {
    /* topic_id; new_name unless empty; replication_factor unless -1. Needs Delete on the old name, Create on the new
     * one and, if they differ, Read on the old one. POLICY_VIOLATION: erasing has begun. Else CreateTopics' errors. */
    TIER_UNDELETE = 1,
    TIER_PURGE, /* topic_id. The tombstone begins erasing. Needs Delete on its name. */

    /* A node's. They need ClusterAction. TIER_ERASE also ends the kept copies of a topic that exists. */
    TIER_ERASE,  /* topic_id. POLICY_VIOLATION: not expired by the controller's clock, or log.deletion.paused is set. */
    TIER_ERASED, /* topic_id. Ends a tombstone that is erasing. */

    /* The operator's requests about the store (ownership.h). They read no field, and need Alter on the cluster. */
    TIER_CLAIM,
    TIER_FORCE_CLAIM, /* although the owner runs */
    TIER_REPAIR,
    TIER_FORCE_REPAIR, /* gives up what is lost, and accepts an empty store */
    TIER_BACKUP,       /* all backups and uploads become due (backup_state.h) */

    /* topic_id, of a topic that exists; new_name; before_ms; replication_factor unless -1. Creates a topic from the
     * whole copies that were the newest at that time (earlier_copies.h). Needs Read on the topic and Create on the new
     * name. POLICY_VIOLATION: it has no such copy, the time is in the future, or the copies do not fit on the disks
     * (unless skip_space_check). Else CreateTopics' errors. A request that is sent again succeeds again if it has a
     * request_id; any other finds that the name exists. With `removal`, the new topic gets the records of that removal
     * instead. RESOURCE_NOT_FOUND: there is none of that name. OFFSET_NOT_AVAILABLE: its backup is being made, so
     * repeat the request. */
    TIER_RESTORE,
    TIER_OPERATION_COUNT
};

/* A lower-case name; "unknown" for other values. */
const char *tier_operation_name(int8_t operation);
/* The kind of resource that the operation changes, for the audit log. */
const char *tier_operation_resource(int8_t operation);
struct tier_change tier_change_of(enum tier_operation operation, struct uuid topic_id);
/* Initializes a request, which borrows the change. Send it in TIER_REQUEST_VERSION to any node or controller. */
void tier_change_request(struct incremental_alter_configs_request *request, struct tier_change *change);
/* UNSUPPORTED_VERSION if the server does not know tiered storage. */
struct tier_change_result tier_change_result_of(const struct incremental_alter_configs_response *response);
/* The error of such a response, for kafka_call.error_of. */
int16_t tier_change_error(const void *response);

#endif
