/* The lines of topics on /metrics: see topic_metrics.h. */
#include "storage-node/monitor/topic_metrics.h"

#include "common/base/memory.h"

/* The size of a topic's series, without its name. */
#define LINES_BYTES 984

struct chosen_topic {
    struct uuid id;
    size_t bytes;
    uint64_t round; /* the last round in which the topic existed */
};

/* A family and where its value is. */
struct topic_family {
    enum metric_kind kind;
    const char *name;
    const char *help;
    size_t offset; /* in struct topic_sums */
};

#define TRAFFIC(field) (offsetof(struct topic_sums, traffic) + offsetof(struct topic_traffic, field))
#define PARTITIONS(field) (offsetof(struct topic_sums, partitions) + offsetof(struct partition_sums, field))

static const struct topic_family families[] = {
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_bytesin_total", "Record bytes received from producers.",
     TRAFFIC(bytes_in)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_bytesout_total", "Record bytes sent to consumers.",
     TRAFFIC(bytes_out)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_bytesrejected_total",
     "Record bytes refused for good: too large, invalid or not allowed; with acks=0, after any error.",
     TRAFFIC(bytes_rejected)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_messagesin_total", "Records received from producers.",
     TRAFFIC(records_in)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_totalproducerequests_total",
     "Produce requests, counted once per partition.", TRAFFIC(produces)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_failedproducerequests_total",
     "Failed produce requests, once per partition; leader changes and other expected errors do not count.",
     TRAFFIC(produces_failed)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_totalfetchrequests_total",
     "Consumer fetch requests, counted once per partition.", TRAFFIC(fetches)},
    {METRIC_COUNTER, "kafka_server_brokertopicmetrics_failedfetchrequests_total",
     "Failed consumer fetch requests, once per partition; leader changes and other expected errors do not count.",
     TRAFFIC(fetches_failed)},
    {METRIC_UNTYPED, "kafka_cluster_partition_replicascount", "Replicas of the partitions that this node leads.",
     PARTITIONS(led_replicas)},
    {METRIC_GAUGE, "kafka_cluster_partition_underreplicated",
     "Partitions led by this node that lack in-sync replicas, not counting those that a move adds.",
     PARTITIONS(under_replicated)},
    {METRIC_GAUGE, "kafka_cluster_partition_underminisr",
     "Partitions led by this node that have fewer in-sync replicas than min.insync.replicas.",
     PARTITIONS(under_min_isr)},
    {METRIC_GAUGE, "kafka_cluster_partition_atminisr",
     "Partitions led by this node that have exactly min.insync.replicas in-sync replicas.", PARTITIONS(at_min_isr)},
    {METRIC_GAUGE, "millrace_topic_bytes", "Size of the topic's logs on this node.", PARTITIONS(bytes)},
};

void topic_metrics_init(struct topic_metrics *lines)
{
    *lines = (struct topic_metrics){.bytes = 0};
    map_init(&lines->chosen);
}

void topic_metrics_deinit(struct topic_metrics *lines)
{
    struct chosen_topic *topic;
    size_t at = 0;

    while ((topic = map_next(&lines->chosen, &at)) != NULL) {
        memory_free(topic);
    }
    map_deinit(&lines->chosen);
}

static bool topic_is(const void *value, const void *key)
{
    return uuid_equal(((const struct chosen_topic *)value)->id, *(const struct uuid *)key);
}

static bool lines_choose(struct topic_metrics *lines, const struct topic_sums *topic)
{
    const uint64_t hash = hash_keyed(topic->id.data, sizeof(topic->id.data));
    const size_t bytes = LINES_BYTES + ARRAY_COUNT(families) * topic->name.size;
    struct chosen_topic *chosen = map_find(&lines->chosen, hash, topic_is, &topic->id);

    if (chosen == NULL) {
        if (lines->bytes + bytes > TOPIC_METRICS_BYTES) {
            return false;
        }
        chosen = memory_alloc_zero(1, sizeof(*chosen));
        chosen->id = topic->id;
        chosen->bytes = bytes;
        lines->bytes += bytes;
        map_insert(&lines->chosen, hash, chosen);
    }
    chosen->round = lines->round;
    return true;
}

/* Drops deleted topics, so that others can get series of their own. */
static void lines_forget(struct topic_metrics *lines)
{
    struct chosen_topic *topic;
    struct map retained;
    size_t at = 0;

    map_init(&retained);
    while ((topic = map_next(&lines->chosen, &at)) != NULL) {
        if (topic->round == lines->round) {
            map_insert(&retained, hash_keyed(topic->id.data, sizeof(topic->id.data)), topic);
        } else {
            lines->bytes -= topic->bytes;
            memory_free(topic);
        }
    }
    map_deinit(&lines->chosen);
    lines->chosen = retained;
}

static uint64_t *family_field(const struct topic_family *family, struct topic_sums *topic)
{
    return (uint64_t *)(void *)((char *)topic + family->offset);
}

static uint64_t family_value(const struct topic_family *family, const struct topic_sums *topic)
{
    return *(const uint64_t *)(const void *)((const char *)topic + family->offset);
}

/* The raw sum drops when a topic is deleted or gets series of its own. The exported sum must not decrease, so it
 * continues from its previous value. */
static void steady_sum_take(struct steady_sum *steady, struct topic_sums *sums)
{
    const struct topic_sums exported = {.traffic = steady->exported};
    const struct topic_sums before = {.traffic = steady->before};

    steady->before = sums->traffic;
    for (size_t i = 0; i < ARRAY_COUNT(families); i++) {
        const struct topic_family *family = &families[i];
        const uint64_t now = family_value(family, sums);
        const uint64_t then = family_value(family, &before);

        if (family->kind == METRIC_COUNTER) {
            *family_field(family, sums) = family_value(family, &exported) + (now > then ? now - then : 0);
        }
    }
    steady->exported = sums->traffic;
}

static void write_family(const struct topic_family *family, const struct node_sums *sums, const bool *own,
                         struct exposition *out)
{
    exposition_family(out, family->kind, family->name, family->help);
    for (size_t i = 0; i < sums->topic_count; i++) {
        const struct metric_label label = {"topic", sums->topics[i].name};

        if (own[i]) {
            exposition_count(out, &label, 1, family_value(family, &sums->topics[i]));
        }
    }
}

void topic_metrics_write(struct topic_metrics *lines, const struct node_sums *sums, struct exposition *out)
{
    const struct metric_label others_label = {"topic", STRING("(others)")};
    struct topic_sums others = {.traffic.id = UUID_ZERO};
    struct topic_sums all = {.traffic.id = UUID_ZERO};
    bool *own = memory_alloc_zero(sums->topic_count, sizeof(*own));
    bool all_own = true;

    lines->round++;
    for (size_t i = 0; i < sums->topic_count; i++) {
        own[i] = lines_choose(lines, &sums->topics[i]);
        all_own &= own[i];
        for (size_t j = 0; j < ARRAY_COUNT(families); j++) {
            const uint64_t value = family_value(&families[j], &sums->topics[i]);

            *family_field(&families[j], &all) += value;
            *family_field(&families[j], &others) += own[i] ? 0 : value;
        }
    }
    lines_forget(lines);
    steady_sum_take(&lines->others, &others);
    steady_sum_take(&lines->all, &all);
    for (size_t i = 0; i < ARRAY_COUNT(families); i++) {
        write_family(&families[i], sums, own, out);
        if (!all_own) {
            exposition_count(out, &others_label, 1, family_value(&families[i], &others));
        }
        /* As in Kafka, each counter also has a total over all topics. */
        if (families[i].kind == METRIC_COUNTER) {
            exposition_count(out, NULL, 0, family_value(&families[i], &all));
        }
    }
    memory_free(own);
}
