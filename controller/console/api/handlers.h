/* The handlers of the API, by their operationId in openapi.json. The route table has checked the caller's access and
 * the route's right on the cluster, and has parsed the body. */
#ifndef CONSOLE_HANDLERS_H
#define CONSOLE_HANDLERS_H

#include "common/batch/consumer.h"
#include "controller/console/api/request.h"

/* overview.c */
void get_overview(struct request *request);
void get_series(struct request *request);
void list_events(struct request *request);

/* cluster.c */
void list_nodes(struct request *request);
void list_disks(struct request *request);
/* The surveyed log directories with their states. The table lasts as long as the request. */
struct table *disks_of(struct request *request);
void list_clients(struct request *request);
void list_client_totals(struct request *request);
void list_transactions(struct request *request);
void list_reassignments(struct request *request);
void reassign_partition(struct request *request);
/* The voters and observers. The table is incomplete if it is unknown which of them are online. */
struct table *quorum_members_of(struct request *request);
void get_quorum(struct request *request);

/* plots/histories.c */
void get_group_history(struct request *request);
void get_queue_history(struct request *request);
void get_topic_history(struct request *request);
void get_disk_history(struct request *request);

/* balancer.c */
void get_balancer(struct request *request);
void pause_balancer(struct request *request);

/* topics.c */
void list_topics(struct request *request);
void create_topic(struct request *request);
void get_topic(struct request *request);
void delete_topic(struct request *request);
void empty_topic(struct request *request);
void list_partitions(struct request *request);
void add_partitions(struct request *request);

/* hot_keys.c */
void list_hot_keys(struct request *request);

/* settings.c */
void list_topic_settings(struct request *request);
void change_topic_settings(struct request *request);
void list_node_settings(struct request *request);
void change_node_settings(struct request *request);
/* The body's member "settings", in the request's arena. A value may be null. */
struct config_image *body_settings(struct request *request, size_t *count);
/* Sends the change to the active controller. A null value removes the setting. */
void alter_settings(struct request *request, enum config_resource type, struct string name,
                    const struct config_image *settings, size_t count, bool validate_only);
/* Responds to a new topic with the preview of its `settings`, unless the request has failed. */
void respond_created(struct request *request, const struct config_image *settings, size_t count);

/* messages.c, produce.c */
void read_messages(struct request *request);
void produce_message(struct request *request);
/* The same, with the key, value and own headers of a dead letter (NULL: none) where the body has none. With the same
 * key, the default partition is the one that the letter came from. */
void produce_in_place_of(struct request *request, const struct record *letter);
/* A member of the schema Data. `kept` is the beginning of a key or value of `size` bytes, or null. Without a
 * name (NULL), it is an element of an array. */
void member_data(struct json_writer *json, const char *name, struct bytes kept, size_t size);

/* groups.c, group_offsets.c, queue.c */
void list_groups(struct request *request);
void list_queues(struct request *request);
void get_queue(struct request *request);
void get_group(struct request *request);
void delete_group(struct request *request);
void list_group_offsets(struct request *request);
void delete_group_offsets(struct request *request);
void reset_group_offsets(struct request *request);
void get_last_reset(struct request *request);

/* queue/resolve.c */
void return_dead_letter(struct request *request);
void discard_dead_letter(struct request *request);
/* Writes the member dead_letter if this record of the request's topic is one, and the caller may see its queue. */
void member_dead_letter(struct request *request, int32_t partition, const struct record *record);

/* queue/dead_letters.c */
void get_dead_letters(struct request *request);
void redrive_dead_letters(struct request *request);

/* mirrors.c, mirror_changes.c */
void list_mirror_links(struct request *request);
void get_mirror_link(struct request *request);
void list_mirror_topics(struct request *request);
void list_mirror_partitions(struct request *request);
void pause_mirrors(struct request *request);
void resume_mirrors(struct request *request);
void promote_mirrors(struct request *request);
void fail_over_mirrors(struct request *request);

/* deleted_topics.c */
void list_deleted_topics(struct request *request);
void undelete_topic(struct request *request);
void purge_topic(struct request *request);
void restore_topic(struct request *request);

/* users.c */
void list_users(struct request *request);
void set_user(struct request *request);
void delete_user(struct request *request);

/* acls.c */
void list_acls(struct request *request);
void create_acl(struct request *request);
void delete_acl(struct request *request);
void test_acl(struct request *request);
void export_acls(struct request *request);
void import_acls(struct request *request);

/* quotas.c */
void list_quotas(struct request *request);
void change_quotas(struct request *request);

/* subjects.c */
void get_registry(struct request *request);
void list_subjects(struct request *request);
void get_subject(struct request *request);
void get_subject_version(struct request *request);

#endif
