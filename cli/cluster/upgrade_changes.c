/* See upgrade_changes.h. */
#include "cli/cluster/upgrade_changes.h"

#include "cli/client/cluster.h"
#include "cli/text/text.h"
#include "common/wire/error.h"
#include "wire/describe_log_dirs.h"
#include "wire/update_features.h"

#include <stdlib.h>

struct replica_size {
    int64_t partition; /* the index of its topic in the upper half, and its own in the lower */
    int64_t bytes;
};

struct measurement {
    const struct update_features_response_defaults *change;
    struct buffer sizes; /* of struct replica_size */
};

static int compare_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

/* By partition, and its largest replica first. */
static int compare_sizes(const void *left, const void *right)
{
    const struct replica_size *a = left;
    const struct replica_size *b = right;

    return a->partition != b->partition ? (a->partition > b->partition) - (a->partition < b->partition)
                                        : (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

static void add_topic_sizes(struct measurement *measurement,
                            const struct describe_log_dirs_response_results_topics *topic)
{
    const struct update_features_response_defaults *change = measurement->change;
    const struct string *found =
        bsearch(&topic->name, change->topics, (size_t)change->topics_count, sizeof(*change->topics), compare_names);

    for (int32_t i = 0; found != NULL && i < topic->partitions_count; i++) {
        const struct replica_size size = {
            .partition = (found - change->topics) << 32 | (uint32_t)topic->partitions[i].partition_index,
            .bytes = topic->partitions[i].partition_size};

        buffer_append(&measurement->sizes, &size, sizeof(size));
    }
}

static bool add_node_sizes(void *context, struct server *node, int32_t node_id UNUSED, const void *response)
{
    const struct describe_log_dirs_response *body = response;

    for (int32_t i = 0; i < body->results_count; i++) {
        for (int32_t j = 0; j < body->results[i].topics_count; j++) {
            add_topic_sizes(context, &body->results[i].topics[j]);
        }
    }
    return server_check(node, "list the sizes of the partitions", body->error_code, STRING_NULL);
}

static int64_t measure_topics(struct cli *cli, const struct update_features_response_defaults *change)
{
    struct measurement measurement = {.change = change};
    struct describe_log_dirs_request request;
    int64_t total = -1;

    describe_log_dirs_request_init(&request);
    request.topics_count = -1;
    buffer_init(&measurement.sizes);
    if (cluster_each_node(cli, "partitions", (struct kafka_call){.key = API_DESCRIBE_LOG_DIRS, .request = &request},
                          add_node_sizes, &measurement)) {
        struct replica_size *sizes = (void *)measurement.sizes.data;
        const size_t count = measurement.sizes.size / sizeof(*sizes);

        if (count > 0) {
            qsort(sizes, count, sizeof(*sizes), compare_sizes);
        }
        total = 0;
        for (size_t i = 0; i < count; i++) {
            total += i == 0 || sizes[i].partition != sizes[i - 1].partition ? sizes[i].bytes : 0;
        }
    }
    buffer_deinit(&measurement.sizes);
    return total;
}

int64_t upgrade_changes_measure(struct cli *cli, const struct update_features_response *response)
{
    for (int32_t i = 0; i < response->defaults_count; i++) {
        if (response->defaults[i].uploads && response->defaults[i].topics_count > 0) {
            return measure_topics(cli, &response->defaults[i]);
        }
    }
    return 0;
}

static void write_change(struct json_writer *json, const struct update_features_response_defaults *change)
{
    json_begin_object(json);
    json_member_string(json, "name", change->name);
    json_member_string(json, "text", change->text);
    json_name(json, "topics");
    json_begin_array(json);
    for (int32_t i = 0; i < change->topics_count; i++) {
        json_string(json, change->topics[i]);
    }
    json_end_array(json);
    json_end_object(json);
}

static void append_change(struct buffer *out, const struct update_features_response_defaults *change,
                          int64_t upload_bytes)
{
    char size[SIZE_TEXT_MAX];

    text_append_shown(out, change->name);
    buffer_append_format(out, ": ");
    text_append_shown(out, change->text);
    if (change->uploads) {
        buffer_append_format(out, " The first backups upload %s.",
                             upload_bytes >= 0 ? size_format(upload_bytes, size) : "an unknown amount");
    }
    for (int32_t i = 0; i < change->topics_count; i++) {
        buffer_append_format(out, "\n  ");
        text_append_shown(out, change->topics[i]);
    }
    buffer_append_format(out, "\n");
}

void upgrade_changes_print(struct cli *cli, const struct update_features_response *response, int64_t upload_bytes,
                           bool done)
{
    const int32_t count = response != NULL ? response->defaults_count : 0;
    struct buffer out;

    if (cli->json) {
        json_member_known(&cli->writer, "upload_bytes", upload_bytes);
        json_name(&cli->writer, "default_changes");
        json_begin_array(&cli->writer);
        for (int32_t i = 0; i < count; i++) {
            write_change(&cli->writer, &response->defaults[i]);
        }
        json_end_array(&cli->writer);
    } else if (count > 0) {
        buffer_init(&out);
        buffer_append_format(&out, "\nThese defaults %s:\n", done ? "have changed" : "will change");
        for (int32_t i = 0; i < count; i++) {
            append_change(&out, &response->defaults[i], upload_bytes);
        }
        (void)cli_print((struct bytes){out.data, out.size});
        buffer_deinit(&out);
    }
}
