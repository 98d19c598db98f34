/* The lists and totals that follow from one metadata image and one survey. A catalog is built when either has changed
 * and a request needs it, and serves all users until then. */
#ifndef CONSOLE_CATALOG_H
#define CONSOLE_CATALOG_H

#include "common/config/cluster/topic_config.h"
#include "common/rpc/cluster_rules.h"
#include "controller/console/sample/survey.h"

/* The totals of so many restricted viewers are remembered. */
#define CATALOG_VIEWERS 64

struct partition_totals {
    int64_t topics;
    int64_t partitions;
    int64_t by_health[PARTITION_HEALTH_STATES];
    struct partition_counts counts; /* for the verdict */
};

struct catalog {
    struct dataset dataset;
    struct survey *survey;
    struct problem_list directories;   /* those of the reported problems that the metadata lacks */
    struct table *topics;              /* in the order of the image */
    struct partition_totals *of_topic; /* likewise */
    struct partition_totals totals;
    struct table *busy_partitions; /* those that receive messages */
    struct table *reassignments;
    int64_t *restart_blockers; /* for each node of the image */
    int64_t catching_up;       /* replicas on nodes that are up, which are neither in sync nor being added */
    /* Private, under the dataset's lock. */
    struct table **partitions; /* for each topic, or NULL */
    struct viewer_totals {
        uint64_t key;
        struct partition_totals totals;
    } seen[CATALOG_VIEWERS];
};

/* Takes a reference to the image and the survey, and copies what it needs of `reported`. */
struct catalog *catalog_create(const struct image *image, struct survey *survey, const struct problem_list *reported,
                               const struct config *config);
/* Whether a catalog from these problems would show the same partitions as unwritable. */
bool catalog_agrees_with(const struct catalog *catalog, const struct problem_list *reported);
/* Of the topics that the viewer may describe. */
struct partition_totals catalog_totals(struct catalog *catalog, const struct viewer *viewer);
/* The partitions of a topic of the catalog's image. Built on first use; on any thread. */
struct table *catalog_partitions(struct catalog *catalog, const struct topic_image *topic, int32_t min_isr);
void topic_settings(const struct image *image, const struct config *config, struct string topic,
                    struct topic_config *settings);

#endif
