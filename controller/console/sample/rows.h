/* The rows of the API's lists. Each member is the property of that name in openapi.json, which says what it means. */
#ifndef CONSOLE_ROWS_H
#define CONSOLE_ROWS_H

#include "controller/console/sample/table.h"

struct reason_row {
    struct string text;
    int64_t since;
    struct string link;
    struct string target;
    struct string problem; /* this and the next: from the table of problems; null if they are not known */
    struct string remedy;
};
extern const struct row_type reason_rows;

struct event_row {
    int64_t id;
    int64_t time;
    struct string severity;
    struct string kind;
    struct string text;
    struct string user; /* null if nobody has asked for it, like the next two */
    struct string address;
    struct string client_id;
    struct string details; /* JSON; may be null */
    struct string link;
    struct string target;
};
extern const struct row_type event_rows;

struct work_row {
    struct string kind;
    struct string text;
    int64_t done;
    int64_t total;
    double bytes_per_second;
    double seconds_left;
    struct string link;
    struct string target;
};
extern const struct row_type work_rows;

struct node_row {
    int64_t id;
    struct string state;
    struct string address;
    struct string rack;
    int64_t down_since;
    int64_t replicas;
    int64_t leaders;
    int64_t size;
    double disk_percent;
    struct string disk_state;
    double bytes_in_per_second;
    double bytes_out_per_second;
    double produce_p99_ms;
    int64_t connections;
    int64_t restart_blockers;
    int64_t damaged_replicas;
    int64_t repairs;
    int64_t scrub_age_ms;
    bool drained;
};
extern const struct row_type node_rows;

struct disk_row {
    int64_t node;
    struct string path;
    int64_t replicas;
    int64_t size;
    int64_t total_bytes;
    int64_t usable_bytes;
    int64_t full_in_ms;
    double used_percent;
    struct string state; /* null in a survey's `disks` */
    bool online;
};
extern const struct row_type disk_rows;

struct topic_row {
    struct string name;
    int64_t partitions;
    int64_t replication_factor;
    struct ranked health;
    int64_t unhealthy_partitions;
    int64_t messages;
    int64_t size;
    double messages_per_second;
    double bytes_per_second;
    int64_t max_lag;
    struct string cleanup_policy;
    int64_t retention_ms;
    struct string mirror;
    int64_t remote_bytes; /* this and the next two are UNKNOWN unless the topic is tiered */
    int64_t pending_bytes;
    int64_t pending_age_ms;
    bool tiered;
    bool internal;
};
extern const struct row_type topic_rows;

struct partition_row {
    struct string topic;
    int64_t partition;
    struct ranked health;
    int64_t leader;
    int64_t leader_epoch;
    struct ids replicas;
    struct ids isr;
    int64_t start_offset;
    int64_t end_offset;
    int64_t size;
    double messages_per_second;
    double bytes_per_second;
    int64_t remote_bytes; /* this and the next four are UNKNOWN unless the topic is tiered */
    int64_t pending_bytes;
    int64_t pending_age_ms;
    int64_t local_start_offset;
    int64_t remote_end_offset;
    bool preferred;
};
extern const struct row_type partition_rows;

struct setting_row {
    struct string name;
    struct string value;
    struct ranked source;
    struct string standard; /* "default" */
    struct string documentation;
    bool read_only;
    bool sensitive;
    bool mirrored;
    bool cluster_wide;
};
extern const struct row_type setting_rows;

#define GROUP_TYPE_SHARE "share"

struct group_row {
    struct string id;
    struct string state;
    struct string type;
    int64_t coordinator;
    struct texts topics;
    int64_t partitions;
    int64_t lag;
    double lag_seconds;
    int64_t known_lag; /* these two leave out the partitions whose value is unknown */
    double known_lag_seconds;
    int64_t unknown_partitions;
    int64_t uncommitted_partitions;
    /* Only in queue_rows. */
    int64_t waiting;
    int64_t in_flight;
    int64_t delayed;
    int64_t scheduled;
    int64_t dead;
    struct string dead_letter_topic;
    bool dead_letters_shared;
    uint64_t dead_state; /* not shown: a hash of the shared topic's state when `dead` was counted, or 0 */
    const struct partition_history *histories; /* not shown: one for each of `partitions`, or NULL */
};
extern const struct row_type group_rows;
extern const struct row_type queue_rows;
/* Makes all that follows from the group's offsets unknown. */
void group_row_forget_offsets(struct group_row *group);

struct offset_row {
    struct string topic;
    int64_t partition;
    int64_t committed;
    int64_t start_offset;
    int64_t end_offset;
    int64_t lag;
    double lag_seconds;
    struct string lag_basis;
    struct ranked trend;
    int64_t lag_change;
    int64_t trend_ms;
    int64_t owners;
    struct string member_id;
    struct string client_id;
    struct string host;
    int64_t last_stable_offset;
    int64_t transaction_offset;
    struct string transactional_id;
    int64_t producer_id;
    int64_t transaction_started;
};
extern const struct row_type offset_rows;

struct transaction_row {
    struct string id;
    struct string state;
    int64_t coordinator;
    int64_t producer_id;
    int64_t producer_epoch;
    int64_t timeout_ms;
    int64_t started;
    int64_t age_ms;
    struct string client;
    struct texts topics;
    int64_t partitions;
    struct string partition_list;
};
extern const struct row_type transaction_rows;

struct reassignment_row {
    struct string topic;
    int64_t partition;
    struct ids replicas;
    struct ids adding;
    struct ids removing;
    int64_t copied_bytes;
    int64_t total_bytes;
    double bytes_per_second;
    double seconds_left;
};
extern const struct row_type reassignment_rows;

struct voter_row {
    int64_t id;
    struct string role;
    struct string address;
    struct string console;
    int64_t end_offset;
    int64_t lag;
    int64_t lag_ms;
    int64_t last_contact;
    bool online;
};
extern const struct row_type voter_rows;

struct user_row {
    struct string name;
    struct texts mechanisms;
};
extern const struct row_type user_rows;

struct acl_row {
    struct string principal;
    struct string host;
    struct string permission;
    struct string operation;
    struct string resource_type;
    struct string pattern_type;
    struct string resource_name;
};
extern const struct row_type acl_rows;

struct quota_row {
    struct string user;
    struct string client_id;
    struct string ip;
    struct string applies_to;
    double producer_byte_rate;
    double consumer_byte_rate;
    double request_percentage;
    double controller_mutation_rate;
    double connection_creation_rate;
};
extern const struct row_type quota_rows;

struct client_row {
    int64_t node;
    struct string principal;
    struct string address;
    struct string client_id;
    struct string software;
    int64_t age_ms;
    double requests_per_second;
    double bytes_in_per_second;
    double bytes_out_per_second;
    double bytes_per_second;
    int64_t throttled_ms;
    bool internal;
};
extern const struct row_type client_rows;

struct client_total_row {
    struct string principal;
    struct string client_id;
    struct string software;
    int64_t connections;
    double requests_per_second;
    double bytes_in_per_second;
    double bytes_out_per_second;
    double bytes_per_second;
    int64_t throttled_ms;
    bool internal;
};
extern const struct row_type client_total_rows;

#endif
