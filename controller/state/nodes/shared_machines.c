/* See shared_machines.h. */
#include "controller/state/nodes/shared_machines.h"

#include "common/base/assert.h"

#include <stdlib.h>

static bool is_majority(int32_t members, int32_t all)
{
    return members > 1 && members > all / 2;
}

/* The index of the first server on the machine of servers[at], and how many servers of that one's role it has. */
static int32_t find_machine(const struct server_machine *servers, int32_t count, int32_t at, int32_t *peers)
{
    int32_t first = at;

    *peers = 0;
    for (int32_t i = count - 1; i >= 0; i--) {
        if (strcmp(servers[i].name, servers[at].name) == 0) {
            first = i;
            *peers += (servers[i].node_id < 0) == (servers[at].node_id < 0);
        }
    }
    return first;
}

void shared_machines_find(const struct server_machine *servers, int32_t count, int32_t voter_count,
                          struct shared_machines *shared)
{
    bool several = false;

    shared->voter_majority = 0;
    shared->node_count = 0;
    for (int32_t i = 1; i < count && !several; i++) {
        several = strcmp(servers[i].name, servers[0].name) != 0;
    }
    for (int32_t i = 0; i < count && several; i++) {
        const int32_t id = servers[i].node_id;
        int32_t peers;
        const int32_t machine = find_machine(servers, count, i, &peers);

        if (id < 0 && is_majority(peers, voter_count)) {
            shared->voter_majority = peers;
            shared->voter_machine = machine;
        } else if (id >= 0 && peers > 1 && shared->node_count < BROKER_TABLE_NODES_MAX) {
            ASSERT(shared->node_count == 0 || shared->nodes[shared->node_count - 1].id < id);
            shared->nodes[shared->node_count++] = (struct shared_node){id, machine};
        }
    }
}

static int compare_node_id(const void *key, const void *node)
{
    const int32_t id = *(const int32_t *)key;
    const int32_t other = ((const struct shared_node *)node)->id;

    return (id > other) - (id < other);
}

/* The machine with a majority of the partition's replicas; -1: none. */
static int32_t majority_machine(const struct shared_machines *shared, const struct partition_image *partition)
{
    int32_t machines[METADATA_REPLICAS_MAX];
    int32_t count = 0;

    for (int16_t i = 0; i < partition->replica_count; i++) {
        const struct shared_node *node = bsearch(&partition->replicas[i], shared->nodes, (size_t)shared->node_count,
                                                 sizeof(*node), compare_node_id);
        int32_t members = 1;

        if (node == NULL) {
            continue;
        }
        for (int32_t j = 0; j < count; j++) {
            members += machines[j] == node->machine;
        }
        if (is_majority(members, partition->replica_count)) {
            return node->machine;
        }
        machines[count++] = node->machine;
    }
    return -1;
}

bool shared_machines_count_partitions(const struct shared_machines *shared, const struct image *image, int64_t *counts)
{
    bool found = false;

    for (size_t i = 0; shared->node_count > 0 && i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct partition_image row;

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            /* During a reassignment the list has both the old and the new replicas. */
            const int32_t machine = row.adding_count == 0 ? majority_machine(shared, &row) : -1;

            found = found || machine >= 0;
            if (machine >= 0 && counts != NULL) {
                counts[machine]++;
            }
        }
    }
    return found;
}

bool shared_machines_hold_majority(const struct shared_machines *shared, const struct image *image)
{
    return shared->voter_majority > 0 || shared_machines_count_partitions(shared, image, NULL);
}
