/* Follows the pointers that a cluster's controllers commit, keeps a copy of every uploaded batch, and checks:
 *
 *     A1 a pointer leads to a manifest, pages and data objects that exist and are intact, and that cover its offsets
 *        without a gap or an overlap
 *     A2 only committed and stable records are uploaded; they are the ledger's, and never change
 *     A3 the remote start and end never go back, also after a restore of older metadata or an undelete, except to
 *        a reversal's cut
 *     A4 the remote start advances only as far as DeleteRecords has asked, or as either retention allows
 *     A5 no object that the newest pointer leads to is deleted, unless its topic is being erased or is no longer tiered
 *     A6 a footer lists the transactions of its batches that are aborted, and no other, wherever their markers lie
 *     A7 the other fields of the manifest and the pointer agree with the batches (manifest_check.h)
 *
 * Nothing is checked where disks rot. */
#ifndef SIM_ARCHIVE_H
#define SIM_ARCHIVE_H

#include "common/batch/record_batch.h"
#include "common/store/name.h"
#include "tests/sim/checkers/ledger.h"
#include "tests/sim/cluster.h"

#define ARCHIVE_LOGS_MAX 160
#define ARCHIVE_TOPIC_SIZE 48

struct archive_batch {
    struct batch_header header;
    struct bytes bytes; /* owned */
    bool aborted;       /* its object's footer says so */
    int64_t aged_ms;    /* the earliest time from which retention.ms may count for its object */
};

/* What has been uploaded of one partition. */
struct archive_log {
    struct uuid topic_id;
    int32_t partition;
    char topic[ARCHIVE_TOPIC_SIZE];
    bool trims;      /* retention or DeleteRecords may advance its start */
    bool lossy;      /* it has unclean elections, so its offsets may have gaps */
    bool live;       /* its objects must stay */
    int64_t start;   /* of the newest pointer */
    int64_t end;
    struct store_name manifest;
    struct archive_batch *batches; /* in the order of their offsets; those below `start` stay */
    size_t batch_count;
    struct store_name *names; /* all objects that the newest pointer leads to */
    size_t name_count;
    uint64_t first_object_bytes;
    int64_t retention_least; /* the lowest retention.bytes that the topic has had; -1: none */
    int64_t retention_ms_least; /* likewise */
};

struct archive {
    struct sim_world *world;
    struct cluster *cluster;
    struct sim_store *store;
    struct ledger *ledger; /* NULL: batches and starts are not checked against one */
    int64_t image_offset;    /* of the last image that was looked at */
    int64_t restored_offset; /* likewise; the controllers that a restore has replaced are ignored */
    uint64_t removed_count;  /* of objects of tiered partitions */
    struct archive_log logs[ARCHIVE_LOGS_MAX];
    size_t log_count;
};

/* Borrows its arguments, and attaches itself to the cluster (cluster_archive). */
struct archive *archive_create(struct sim_world *world, struct cluster *cluster, struct sim_store *store,
                               struct ledger *ledger);
/* After the world is destroyed. */
void archive_destroy(struct archive *archive);

/* These three allow a NULL archive. NULL, or 0: the partition has no live objects. */
const struct archive_log *archive_find(const struct archive *archive, struct uuid topic_id, int32_t partition);
int64_t archive_end(const struct archive *archive, struct uuid topic_id, int32_t partition);
/* Whether the newest pointer of a live partition leads to that object. */
bool archive_needs(const struct archive *archive, const char *name);

/* The latest time that any wall clock has shown. */
int64_t archive_latest_ms(const struct archive *archive);
/* The index of the first batch that ends after `offset`; batch_count if there is none. */
size_t archive_seek(const struct archive_log *log, int64_t offset);
/* The bytes of the batches from that one on. */
uint64_t archive_bytes_from(const struct archive_log *log, int64_t offset);

#endif
