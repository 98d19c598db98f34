/* See catalog.h. */
#include "controller/console/sample/catalog.h"

#include "common/base/ids.h"
#include "common/metadata/directory_states.h"
#include "common/metadata/restart_rule.h"
#include "common/metadata/topic_name.h"
#include "common/mirror/mirror.h"

static struct ranked health_word(enum partition_health health)
{
    static const char *const names[PARTITION_HEALTH_STATES] = {"healthy", "under_replicated", "under_min_isr",
                                                               "unwritable", "offline"};

    return (struct ranked){string_of(names[health]), health};
}

void topic_settings(const struct image *image, const struct config *config, struct string topic,
                    struct topic_config *settings)
{
    topic_config_effective(
        &(struct topic_config_sources){.image = image, .config = config, .broker_id = -1, .topic = topic}, settings);
}

/* Replicas that a reassignment is still adding are not expected to be in sync. */
static int32_t settled_replicas(const struct partition_image *partition)
{
    return partition->replica_count - partition->adding_count;
}

static enum partition_health health_of(const struct catalog *catalog, const struct partition_image *partition,
                                       int32_t min_isr, const struct partition_sample *sample)
{
    const enum partition_health health = partition_health_of(partition, min_isr);
    const bool any_impaired = catalog->directories.first != NULL || image_impaired_count(catalog->dataset.image) > 0;

    if (health < PARTITION_HEALTH_UNWRITABLE &&
        (sample->blocked_leader == partition->leader ||
         (any_impaired && partition_is_unwritable(catalog->dataset.image, partition, &catalog->directories)))) {
        return PARTITION_HEALTH_UNWRITABLE;
    }
    return health;
}

static int64_t messages_of(const struct partition_sample *sample)
{
    return sample->start >= 0 && sample->end >= sample->start ? sample->end - sample->start : UNKNOWN;
}

/* The bytes of those messages. The local log of a tiered partition has only some of them. */
static int64_t message_bytes_of(const struct partition_sample *sample)
{
    if (sample->tier == NULL) {
        return sample->size;
    }
    return tier_whole_bytes(sample->tier->remote_bytes, sample->tier->pending_bytes);
}

static double bytes_per_second(const struct partition_sample *sample)
{
    const int64_t bytes = message_bytes_of(sample);

    if (sample->messages_per_second < 0 || bytes < 0) {
        return UNKNOWN;
    }
    return messages_of(sample) > 0 ? sample->messages_per_second * (double)bytes / (double)messages_of(sample) : 0;
}

static struct partition_row partition_describe(const struct catalog *catalog, const struct topic_image *topic,
                                               int32_t index, int32_t min_isr, const struct topic_sample *sample)
{
    const struct partition_sample *measured = survey_partition(sample, index);
    const struct tier_partition_status tier = measured->tier != NULL ? *measured->tier : tier_partition_unknown(index);
    struct partition_image partition;

    (void)topic_image_partition(topic, index, &partition);
    return (struct partition_row){.topic = topic_image_name(topic),
                                  .partition = index,
                                  .health = health_word(health_of(catalog, &partition, min_isr, measured)),
                                  .leader = partition.leader,
                                  .preferred = partition.leader == partition.replicas[0],
                                  .leader_epoch = partition.leader_epoch,
                                  .replicas = {partition.replicas, (size_t)partition.replica_count},
                                  .isr = {partition.isr, (size_t)partition.isr_count},
                                  .start_offset = measured->start,
                                  .end_offset = measured->end,
                                  .size = measured->size,
                                  .messages_per_second = measured->messages_per_second,
                                  .bytes_per_second = bytes_per_second(measured),
                                  .remote_bytes = tier.remote_bytes,
                                  .pending_bytes = tier.pending_bytes,
                                  .pending_age_ms = tier.pending_age_ms,
                                  .local_start_offset = tier.local_start,
                                  .remote_end_offset = tier.remote_end};
}

static void add_reassignment(const struct catalog *catalog, struct string topic, int32_t index,
                             const struct partition_image *partition, const struct partition_sample *sample)
{
    const int64_t total = sample->size >= 0 ? sample->size * partition->adding_count : UNKNOWN;
    const int64_t copied = total >= 0 && sample->copied > total ? total : sample->copied;
    /* Producers add to what is left meanwhile. */
    const double inflow = bytes_per_second(sample) > 0 ? bytes_per_second(sample) : 0;
    const double gain = sample->copied_per_second - inflow * partition->adding_count;

    table_add(catalog->reassignments,
              &(struct reassignment_row){
                  .topic = topic,
                  .partition = index,
                  .replicas = {partition->replicas, (size_t)partition->replica_count},
                  .adding = {partition->adding, (size_t)partition->adding_count},
                  .removing = {partition->removing, (size_t)partition->removing_count},
                  .copied_bytes = copied,
                  .total_bytes = total,
                  .bytes_per_second = sample->copied_per_second,
                  .seconds_left = gain > 0 && total >= 0 ? (double)(total - copied) / gain : UNKNOWN});
}

static void count_restart_blockers(const struct catalog *catalog, const struct partition_image *partition)
{
    const struct image *image = catalog->dataset.image;

    for (size_t n = 0; n < image_broker_count(image); n++) {
        for (int16_t i = 0; i < partition->isr_count; i++) {
            catalog->restart_blockers[n] += partition->isr[i] == image_broker_at(image, n)->id ? 1 : 0;
        }
    }
}

static void count_catching_up(struct catalog *catalog, const struct partition_image *partition)
{
    for (int16_t i = 0; i < partition->replica_count; i++) {
        const struct broker_image *node = image_broker(catalog->dataset.image, partition->replicas[i]);
        const struct uuid directory = partition_image_directory(partition, i);

        /* A replica in an impaired directory is kept out of the ISR, so it is not catching up. */
        if (node != NULL && !node->fenced && !node->in_controlled_shutdown &&
            image_directory_state(catalog->dataset.image, node->id, directory) == DIRECTORY_HEALTHY &&
            !ids_have(partition->isr, partition->isr_count, node->id) &&
            !ids_have(partition->adding, partition->adding_count, node->id)) {
            catalog->catching_up++;
        }
    }
}

/* A node's file may set other defaults than this controller's, so those come from the survey. */
static struct string cleanup_policy_of(const struct catalog *catalog, struct string topic)
{
    const struct string own = image_config(catalog->dataset.image, CONFIG_TOPIC, topic, STRING("cleanup.policy"));

    return topic_config_policy(&(struct topic_config_sources){.image = catalog->dataset.image, .topic = topic},
                               own.data != NULL ? own : catalog->survey->cleanup_policy);
}

static int64_t retention_of(const struct catalog *catalog, struct string topic, const struct topic_config *settings)
{
    return image_config(catalog->dataset.image, CONFIG_TOPIC, topic, STRING("retention.ms")).data != NULL
               ? settings->retention_ms
               : catalog->survey->retention_ms;
}

/* A sum with an unknown part is unknown. */
static void add_count(int64_t *sum, int64_t value)
{
    *sum = value >= 0 && *sum >= 0 ? *sum + value : UNKNOWN;
}

static void add_real(double *sum, double value)
{
    *sum = value >= 0 && *sum >= 0 ? *sum + value : UNKNOWN;
}

static void add_totals(struct partition_totals *sum, const struct partition_totals *more)
{
    sum->topics += more->topics;
    sum->partitions += more->partitions;
    sum->counts.offline += more->counts.offline;
    sum->counts.under_replicated += more->counts.under_replicated;
    sum->counts.under_min_isr += more->counts.under_min_isr;
    for (int i = 0; i < PARTITION_HEALTH_STATES; i++) {
        sum->by_health[i] += more->by_health[i];
    }
}

static void add_topic(struct catalog *catalog, const struct topic_image *topic, const struct topic_config *settings)
{
    const struct topic_sample *sample = survey_topic(catalog->survey, topic);
    const struct string name = topic_image_name(topic);
    struct partition_totals *totals = &catalog->of_topic[catalog->topics->count];
    const int8_t mirror = (int8_t)mirror_topic_state(catalog->dataset.image, name);
    const struct tier_figures tier =
        sample != NULL && sample->tier != NULL ? sample->tier->figures : TIER_FIGURES_UNKNOWN;
    struct topic_row row = {.name = name,
                            .tiered = settings->remote_storage_enable,
                            .remote_bytes = tier.remote_bytes,
                            .pending_bytes = tier.pending_bytes,
                            .pending_age_ms = tier.pending_age_ms,
                            .mirror = mirror_is_read_only(mirror) ? string_of(mirror_state_name(mirror)) : STRING_NULL,
                            .internal = topic_name_internal(name),
                            .partitions = topic_image_partition_count(topic),
                            .max_lag = sample != NULL ? sample->max_lag : UNKNOWN,
                            .cleanup_policy = cleanup_policy_of(catalog, name),
                            .retention_ms = retention_of(catalog, name, settings)};
    enum partition_health worst = PARTITION_HEALTH_GOOD;
    struct partition_image partition;

    *totals = (struct partition_totals){.topics = 1, .partitions = row.partitions};
    for (int32_t p = 0; topic_image_partition(topic, p, &partition); p++) {
        const struct partition_sample *measured = survey_partition(sample, p);
        const enum partition_health health = health_of(catalog, &partition, settings->min_insync_replicas, measured);
        const enum partition_health by_replicas = partition_health_of(&partition, settings->min_insync_replicas);

        totals->by_health[health]++;
        if (!partition_is_restoring(catalog->dataset.image, topic, &partition)) {
            partition_counts_add(&totals->counts, by_replicas);
        }
        worst = health > worst ? health : worst;
        row.replication_factor = p == 0 ? settled_replicas(&partition) : row.replication_factor;
        add_count(&row.messages, messages_of(measured));
        add_count(&row.size, measured->size);
        add_real(&row.messages_per_second, measured->messages_per_second);
        add_real(&row.bytes_per_second, bytes_per_second(measured));
        if (measured->messages_per_second > 0 && !row.internal) {
            const struct partition_row busy =
                partition_describe(catalog, topic, p, settings->min_insync_replicas, sample);

            table_add(catalog->busy_partitions, &busy);
        }
        if (partition.adding_count + partition.removing_count > 0) {
            add_reassignment(catalog, name, p, &partition, measured);
        }
        if (by_replicas == PARTITION_HEALTH_UNDER_REPLICATED || by_replicas == PARTITION_HEALTH_UNDER_MIN_ISR) {
            count_catching_up(catalog, &partition);
        }
        if (partition.leader >= 0 && partition_blocks_restart(partition.isr_count, settled_replicas(&partition),
                                                              settings->min_insync_replicas)) {
            count_restart_blockers(catalog, &partition);
        }
    }
    row.health = health_word(worst);
    row.unhealthy_partitions = row.partitions - totals->by_health[PARTITION_HEALTH_GOOD];
    add_totals(&catalog->totals, totals);
    table_add(catalog->topics, &row);
}

/* The first problem from this one on that names a directory whose state the metadata lacks; NULL: none. */
static const struct listed_problem *next_unrecorded(const struct listed_problem *problem)
{
    while (problem != NULL && uuid_is_zero(problem->subject.directory_id)) {
        problem = problem->next;
    }
    return problem;
}

bool catalog_agrees_with(const struct catalog *catalog, const struct problem_list *reported)
{
    const struct listed_problem *known = catalog->directories.first;
    const struct listed_problem *problem = next_unrecorded(reported->first);

    while (known != NULL && problem != NULL && uuid_equal(known->subject.directory_id, problem->subject.directory_id)) {
        known = known->next;
        problem = next_unrecorded(problem->next);
    }
    return known == NULL && problem == NULL;
}

struct catalog *catalog_create(const struct image *image, struct survey *survey, const struct problem_list *reported,
                               const struct config *config)
{
    struct catalog *catalog = dataset_create(sizeof(*catalog), image);
    struct arena *arena = &catalog->dataset.arena;
    struct topic_config defaults;

    catalog->survey = dataset_ref(&survey->dataset);
    catalog->dataset.base = &survey->dataset;
    catalog->directories.arena = arena;
    for (const struct listed_problem *problem = next_unrecorded(reported->first); problem != NULL;
         problem = next_unrecorded(problem->next)) {
        problem_list_copy(&catalog->directories, problem);
    }
    catalog->topics = table_create(&catalog->dataset, &topic_rows);
    catalog->busy_partitions = table_create(&catalog->dataset, &partition_rows);
    catalog->reassignments = table_create(&catalog->dataset, &reassignment_rows);
    catalog->of_topic = arena_need(arena, image_topic_count(image) + 1, sizeof(*catalog->of_topic));
    catalog->partitions = arena_need(arena, image_topic_count(image) + 1, sizeof(struct table *));
    catalog->restart_blockers = arena_need(arena, image_broker_count(image) + 1, sizeof(int64_t));
    topic_settings(image, config, STRING(""), &defaults);
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct topic_config settings = defaults;

        if (image_config_count(image, CONFIG_TOPIC, topic_image_name(topic)) > 0) {
            topic_settings(image, config, topic_image_name(topic), &settings);
        }
        add_topic(catalog, topic, &settings);
    }
    catalog->topics->incomplete =
        survey->disks->incomplete || catalog->totals.by_health[PARTITION_HEALTH_OFFLINE] > 0;
    return catalog;
}

struct table *catalog_partitions(struct catalog *catalog, const struct topic_image *topic, int32_t min_isr)
{
    const size_t index = image_topic_lower_bound(catalog->dataset.image, topic_image_name(topic));
    const struct topic_sample *sample = survey_topic(catalog->survey, topic);
    struct table *table;

    pthread_mutex_lock(&catalog->dataset.lock);
    if (catalog->partitions[index] == NULL) {
        catalog->partitions[index] = table_create(&catalog->dataset, &partition_rows);
        catalog->partitions[index]->incomplete =
            catalog->survey->disks->incomplete || catalog->of_topic[index].by_health[PARTITION_HEALTH_OFFLINE] > 0;
        for (int32_t p = 0; p < topic_image_partition_count(topic); p++) {
            const struct partition_row row = partition_describe(catalog, topic, p, min_isr, sample);

            table_add(catalog->partitions[index], &row);
        }
    }
    table = catalog->partitions[index];
    pthread_mutex_unlock(&catalog->dataset.lock);
    return table;
}

struct partition_totals catalog_totals(struct catalog *catalog, const struct viewer *viewer)
{
    const uint64_t key = viewer_key(viewer);
    struct viewer_totals *seen = &catalog->seen[key % CATALOG_VIEWERS];
    struct partition_totals totals;

    if (viewer->acls == NULL) {
        return catalog->totals;
    }
    pthread_mutex_lock(&catalog->dataset.lock);
    if (seen->key != key) {
        *seen = (struct viewer_totals){.key = key};
        for (size_t i = 0; i < catalog->topics->count; i++) {
            if (topic_rows.visible(table_row(catalog->topics, i), viewer->acls)) {
                add_totals(&seen->totals, &catalog->of_topic[i]);
            }
        }
    }
    totals = seen->totals;
    pthread_mutex_unlock(&catalog->dataset.lock);
    return totals;
}
