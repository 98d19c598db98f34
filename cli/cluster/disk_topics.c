/* See disk_topics.h. */
#include "cli/cluster/disk_topics.h"

#include "common/base/memory.h"
#include "common/wire/error.h"

#include <stdlib.h>

#define TOPICS_SHOWN 10

struct topic_size {
    struct string name;
    int32_t replicas;
    int64_t bytes;
};

static int largest_first(const void *left, const void *right)
{
    const struct topic_size *a = left;
    const struct topic_size *b = right;

    if (a->bytes != b->bytes) {
        return a->bytes > b->bytes ? -1 : 1;
    }
    return string_compare(a->name, b->name);
}

static void topic_row(struct cli *cli, struct table *table, int32_t node_id, struct string directory,
                      const struct topic_size *topic)
{
    struct json_writer *json = &cli->writer;

    if (cli->json) {
        json_begin_object(json);
        json_member_number(json, "node", node_id);
        json_member_string(json, "topic", topic->name);
        json_member_number(json, "replicas", topic->replicas);
        json_member_number(json, "bytes", topic->bytes);
        json_member_string(json, "directory", directory);
        json_end_object(json);
    }
    table_cell(table, "%d", node_id);
    table_string(table, topic->name);
    table_cell(table, "%d", topic->replicas);
    table_size(table, topic->bytes);
    table_string(table, directory);
}

void disk_topic_rows(struct cli *cli, struct table *table, int32_t node_id,
                     const struct describe_log_dirs_response_results *directory)
{
    if (directory->error_code != ERROR_NONE) {
        cli_error("cannot list the topics in %.*s on node %d: %s", STRING_ARGS(directory->log_dir), node_id,
                  kafka_error_name(directory->error_code));
        return;
    }
    const size_t count = directory->topics_count > 0 ? (size_t)directory->topics_count : 0;
    struct topic_size *topics = memory_alloc_zero(count + 1, sizeof(*topics));

    for (size_t i = 0; i < count; i++) {
        topics[i].name = directory->topics[i].name;
        topics[i].replicas = directory->topics[i].partitions_count;
        for (int32_t k = 0; k < topics[i].replicas; k++) {
            topics[i].bytes += directory->topics[i].partitions[k].partition_size;
        }
    }
    qsort(topics, count, sizeof(*topics), largest_first);
    for (size_t i = 0; i < count && i < TOPICS_SHOWN; i++) {
        topic_row(cli, table, node_id, directory->log_dir, &topics[i]);
    }
    memory_free(topics);
}
