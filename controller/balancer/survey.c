/* See survey.h. */
#include "controller/balancer/survey.h"

#include "common/balance/racks.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/base/string_list.h"
#include "common/base/threshold.h"
#include "common/env/env.h"
#include "common/metadata/directory_states.h"
#include "common/metadata/move_marks.h"
#include "controller/state/partitions/eligible_leaders.h"

#define STEPS_MAX THRESHOLD("balancer.steps", 10000, 2, 5)
/* Stored bytes are evened out once a node has what balance.load.min.rate writes in this many seconds: 1 GiB. */
#define BYTES_MIN_SECONDS 1024

_Static_assert(METADATA_REPLICAS_MAX <= REASSIGNMENT_REPLICAS_MAX, "a row holds any partition's replicas");

struct partition_history {
    int64_t size;
    uint64_t sampled_ns; /* of the last sample with rates; 0: none */
    uint64_t changed_ns; /* when a reassignment was last seen; 0: never */
    float bytes_in;      /* averages */
    float bytes_out;
    float covered_ns; /* the time that the averages cover, at most the window */
    uint32_t target;  /* replicas_hash; 0: not seen yet */
    bool manual;      /* that reassignment was not the balancer's */
    bool sized;       /* a leader has reported `size` */
};

struct topic_history {
    struct uuid id;
    int32_t count;
    struct partition_history partitions[];
};

int32_t replicas_target(const struct partition_image *partition, int32_t replicas[METADATA_REPLICAS_MAX])
{
    int32_t count = 0;

    for (int16_t i = 0; i < partition->replica_count; i++) {
        if (!ids_have(partition->removing, partition->removing_count, partition->replicas[i])) {
            replicas[count++] = partition->replicas[i];
        }
    }
    return count;
}

uint32_t replicas_hash(const int32_t *replicas, int32_t count)
{
    return (uint32_t)hash_bytes(replicas, (size_t)count * sizeof(*replicas)) | 1;
}

/* --- the history --- */

static bool topic_has_id(const void *value, const void *key)
{
    return uuid_equal(((const struct topic_history *)value)->id, *(const struct uuid *)key);
}

static struct topic_history *find_topic(const struct map *history, struct uuid id)
{
    return map_find(history, topic_partition_hash(id, 0), topic_has_id, &id);
}

static struct partition_history *find_partition(const struct map *history, struct topic_partition partition)
{
    struct topic_history *topic = find_topic(history, partition.topic_id);

    return topic != NULL && partition.index >= 0 && partition.index < topic->count ? &topic->partitions[partition.index]
                                                                                   : NULL;
}

void survey_forget(struct map *history)
{
    size_t at = 0;

    for (void *topic; (topic = map_next(history, &at)) != NULL;) {
        memory_free(topic);
    }
    map_deinit(history);
    map_init(history);
}

/* Gives the history exactly the image's partitions. */
static void follow_topics(const struct survey *survey)
{
    struct map next;

    map_init(&next);
    for (size_t i = 0; i < image_topic_count(survey->image); i++) {
        const struct topic_image *topic = image_topic_at(survey->image, i);
        const struct uuid id = topic_image_id(topic);
        const int32_t count = topic_image_partition_count(topic);
        struct topic_history *known = find_topic(survey->history, id);
        const int32_t before = known != NULL ? known->count : 0;

        if (known != NULL) {
            (void)map_remove(survey->history, topic_partition_hash(id, 0), known);
        }
        if (known == NULL || before < count) {
            known = memory_resize(known, 1, sizeof(*known) + (size_t)count * sizeof(known->partitions[0]));
            memset(&known->partitions[before], 0, (size_t)(count - before) * sizeof(known->partitions[0]));
            known->id = id;
            known->count = count;
        }
        map_insert(&next, topic_partition_hash(id, 0), known);
    }
    survey_forget(survey->history);
    *survey->history = next;
}

/* A plain average until the samples cover the window, and an exponential one from then on. */
static void add_sample(const struct survey *survey, const struct survey_sample *sample)
{
    struct partition_history *history = find_partition(survey->history, sample->partition);
    const float window_ns = (float)survey->settings.window_ns;

    if (history == NULL) {
        return;
    }
    history->size = sample->size;
    history->sized = true;
    if (sample->bytes_in < 0 || sample->at_ns <= history->sampled_ns) {
        return;
    }
    const float span_ns =
        (float)(history->sampled_ns > 0 ? sample->at_ns - history->sampled_ns : survey->settings.interval_ns / 2);

    history->covered_ns = history->covered_ns + span_ns < window_ns ? history->covered_ns + span_ns : window_ns;
    const float share = span_ns < history->covered_ns ? span_ns / history->covered_ns : 1;

    history->bytes_in += share * (sample->bytes_in - history->bytes_in);
    history->bytes_out += share * (sample->bytes_out - history->bytes_out);
    history->sampled_ns = sample->at_ns;
}

static void update_history(const struct survey *survey)
{
    const struct survey_sample *samples = (const void *)survey->samples.data;
    const struct survey_change *changes = (const void *)survey->changes.data;

    follow_topics(survey);
    for (size_t i = 0; i < survey->samples.size / sizeof(*samples); i++) {
        add_sample(survey, &samples[i]);
    }
    for (size_t i = 0; i < survey->changes.size / sizeof(*changes); i++) {
        struct partition_history *history = find_partition(survey->history, changes[i].partition);

        if (history != NULL) {
            history->target = changes[i].target;
            history->changed_ns = survey->now_ns;
            history->manual = false;
        }
    }
}

/* --- the planner's input --- */

bool survey_is_in_sync(const struct image *image, const struct partition_image *partition)
{
    enum directory_state states[METADATA_REPLICAS_MAX];

    if (partition->isr_count != partition->replica_count - 1 || !image_replica_states(image, partition, states)) {
        return partition->isr_count == partition->replica_count;
    }
    int16_t at = 0;

    while (at < partition->isr_count && ids_have(partition->isr, partition->isr_count, partition->replicas[at])) {
        at++;
    }
    return partition->leader >= 0 && (states[at] == DIRECTORY_FULL || states[at] == DIRECTORY_RECOVERING);
}

/* What the rows of one topic have in common. */
struct topic_rules {
    int32_t racks;     /* that the cluster has */
    int32_t wait_isr;  /* healing may wait for a rack while so many replicas are in sync */
    bool excluded;
};

/* Notes whether and by whom the partition was reassigned, and sets what the balancer may do with its row. */
static void judge_partition(struct survey *survey, struct topic_partition key, const struct partition_image *partition,
                            struct partition_history *history, struct reassignment_row *row)
{
    const bool moving = partition->adding_count > 0 || partition->removing_count > 0;
    const bool manual = moving && move_mark(survey->image, key.topic_id, key.index).data == NULL;
    const uint32_t target = replicas_hash(row->replicas, row->count);
    const bool replaced = history->target != 0 && history->target != target;

    history->target = target;
    history->manual = history->manual || manual || replaced;
    history->changed_ns = moving || replaced ? survey->now_ns : history->changed_ns;
    survey->plan.manual += manual ? 1 : 0;

    const uint64_t unchanged_ns = history->changed_ns > 0 ? survey->now_ns - history->changed_ns : UINT64_MAX;

    survey->plan.cooling += unchanged_ns < survey->settings.cooldown_ns ? 1 : 0;
    row->may_heal = partition->leader >= 0 && !(history->manual && unchanged_ns < survey->settings.heal_delay_ns);
    row->unsized = survey->capacity != NULL && !history->sized;
    row->may_spread = !moving && survey_is_in_sync(survey->image, partition) && !row->unsized;
    row->may_balance = row->may_spread && unchanged_ns >= survey->settings.cooldown_ns;
}

/* Restoring the racks that healing has taken from a partition is part of healing: neither the mode nor the cooldown nor
 * an excluded topic prevents it. */
static void judge_racks(struct survey *survey, const struct reassignment_plan *plan, const struct topic_rules *rules,
                        struct topic_partition key, struct reassignment_row *row)
{
    const int32_t possible = row->count < rules->racks ? row->count : rules->racks;
    const bool lacks = possible > 1 && reassignment_rack_count(plan, row) < possible;
    const bool marked = lacks && rack_mark(survey->image, key.topic_id, key.index) > 0;
    const bool full = survey->preview || survey->settings.mode == BALANCER_FULL;

    row->may_spread = lacks && (marked ? row->may_spread : full && row->may_balance);
    if (lacks && (survey->racks.count == 0 || (!marked && survey->racks.unmarked == 0))) {
        survey->racks.example = key;
    }
    survey->racks.count += lacks ? 1 : 0;
    survey->racks.unmarked += lacks && !marked ? 1 : 0;
}

static struct capacity_directory *directory_of(const struct reassignment_node *node,
                                               const struct partition_image *partition)
{
    for (int16_t i = 0; partition->directories != NULL && i < partition->replica_count; i++) {
        if (partition->replicas[i] == node->id && !uuid_is_zero(partition->directories[i])) {
            return capacity_directory(node->disks, partition->directories[i]);
        }
    }
    return node->disks != NULL && node->disks->count == 1 ? node->disks->directories : NULL;
}

/* Counts the running reassignment as complete. Operators see the nodes' load, so it follows the actual leader,
 * whereas the planner assumes the preferred one. */
static void count_partition(struct survey *survey, const struct reassignment_plan *plan,
                            const struct partition_image *partition, struct reassignment_row *row)
{
    const int32_t preferred = row->replicas[0];
    const int32_t leader = ids_have(row->replicas, row->count, partition->leader) ? partition->leader : preferred;

    if (leader != preferred && ids_have(partition->isr, partition->isr_count, preferred)) {
        survey->plan.displaced++;
    }
    for (int32_t at = 0; at < row->count; at++) {
        struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[at]);

        if (node != NULL) {
            survey->nodes[node - plan->nodes].load += balance_replica_load(row, node->id == leader);
            row->storage[at] = reassignment_storage_in(node->disks, directory_of(node, partition), false);
            row->may_wait = row->may_wait && !survey->nodes[node - plan->nodes].overdue;
        }
    }
    for (int16_t i = 0; i < partition->removing_count; i++) {
        const struct reassignment_node *node = reassignment_plan_node(plan, partition->removing[i]);
        const struct capacity_directory *directory = node != NULL ? directory_of(node, partition) : NULL;

        if (directory != NULL) {
            directory->volume->leaving += row->size;
        }
    }
}

static void add_topic(struct survey *survey, struct reassignment_plan *plan, const struct topic_image *topic,
                      const struct topic_rules *rules)
{
    struct topic_history *history = find_topic(survey->history, topic_image_id(topic));
    struct partition_image partition;

    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        struct partition_history *known = &history->partitions[i];
        struct reassignment_row row = {.topic = topic_image_name(topic),
                                       .partition = i,
                                       .size = known->size,
                                       .bytes_in = known->bytes_in,
                                       .bytes_out = known->bytes_out};

        row.count = replicas_target(&partition, row.replicas);
        judge_partition(survey, (struct topic_partition){history->id, i}, &partition, known, &row);
        row.may_balance = row.may_balance && !rules->excluded;
        row.may_wait = partition.isr_count >= rules->wait_isr;
        judge_racks(survey, plan, rules, (struct topic_partition){history->id, i}, &row);
        count_partition(survey, plan, &partition, &row);
        if (survey->goals != 0) {
            reassignment_plan_add_partition(plan, row.topic, i, row.replicas, row.count);
            plan->rows[plan->row_count - 1] = row;
        }
    }
}

static int32_t count_racks(const struct survey *survey, const struct reassignment_plan *plan)
{
    struct string *racks = memory_alloc_zero(plan->node_count + 1, sizeof(*racks));
    int32_t count = 0;

    for (size_t i = 0; i < plan->node_count; i++) {
        if (plan->nodes[i].rack.size > 0 && !survey->nodes[i].drained) {
            racks[count++] = plan->nodes[i].rack;
        }
    }
    count = racks_count(racks, count);
    memory_free(racks);
    return count;
}

/* Waiting is safe while the partition accepts writes and survives the loss of another disk. */
static int32_t safe_isr(const struct survey *survey, const struct topic_image *topic)
{
    const struct decision decision = {.image = survey->image, .config = survey->config};
    const int32_t minimum = eligible_leaders_minimum(&decision, topic);

    return minimum > 2 ? minimum : 2;
}

static void fill_plan(struct survey *survey, struct reassignment_plan *plan)
{
    const struct string excluded = balancer_setting(survey->image, survey->config, "balance.excluded.topics");

    reassignment_plan_init(plan, survey->node_count, survey->goals != 0 ? image_partition_count(survey->image) : 0);
    for (size_t i = 0; i < survey->node_count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        const struct broker_image *broker = image_broker(survey->image, node->id);

        reassignment_plan_add_node(plan, node->id, broker != NULL ? broker->rack : STRING_NULL, node->usable);
        plan->nodes[i].dead = node->dead;
        plan->nodes[i].expected = node->expected;
        plan->nodes[i].disks = capacity_node(survey->capacity, node->id);
    }
    const int32_t racks = count_racks(survey, plan);

    for (size_t i = 0; i < image_topic_count(survey->image); i++) {
        const struct topic_image *topic = image_topic_at(survey->image, i);
        const struct topic_rules rules = {.racks = racks,
                                          .wait_isr = survey->goals != 0 ? safe_isr(survey, topic) : 0,
                                          .excluded = string_list_has(excluded, topic_image_name(topic))};

        add_topic(survey, plan, topic, &rules);
    }
}

/* --- its output --- */

static struct topic_partition key_of_row(const struct survey *survey, const struct reassignment_row *row)
{
    return (struct topic_partition){topic_image_id(image_topic_by_name(survey->image, row->topic)), row->partition};
}

static void take_unhealed(struct survey *survey, const struct reassignment_plan *plan)
{
    const struct balance_outcome *outcome = &survey->plan.outcome;

    for (int obstacle = 0; obstacle < BALANCE_OBSTACLES; obstacle++) {
        for (size_t i = 0; i < outcome->unhealed[obstacle] && i < BALANCE_UNHEALED_NAMED; i++) {
            survey->plan.unhealed[obstacle][i] = key_of_row(survey, &plan->rows[outcome->named[obstacle][i].row]);
        }
    }
}

/* While there is anything to heal, other steps would only compete with it for the nodes' move slots. */
static void take_steps(struct survey *survey, const struct reassignment_plan *plan)
{
    struct survey_plan *result = &survey->plan;
    const struct balance_step *steps = (const void *)result->outcome.steps.data;
    const bool heals_only = !survey->preview && (result->outcome.planned & BALANCE_GOAL(BALANCE_HEAL)) != 0;

    result->steps = memory_alloc_zero(result->outcome.step_count + 1, sizeof(*result->steps));
    for (size_t i = 0; i < result->outcome.step_count && (!heals_only || steps[i].reason == BALANCE_HEAL); i++) {
        const struct reassignment_row *row = &plan->rows[steps[i].row];
        const struct topic_partition key = key_of_row(survey, row);

        result->steps[result->count++] =
            (struct survey_step){.partition = key,
                                 .target = find_partition(survey->history, key)->target,
                                 .from = steps[i].from,
                                 .to = steps[i].to,
                                 .leader = steps[i].leader,
                                 .reason = steps[i].reason,
                                 .size = steps[i].reason == BALANCE_LEADER ? 0 : row->size};
    }
    result->truncated = result->count == (size_t)STEPS_MAX;
    buffer_deinit(&result->outcome.steps);
}

void survey_run(struct survey *survey)
{
    struct balance_options options = {.goals = survey->goals,
                                      .steps_max = (size_t)STEPS_MAX,
                                      .load_min = (double)survey->settings.load_min,
                                      .bytes_min = (double)survey->settings.load_min * BYTES_MIN_SECONDS};
    struct reassignment_plan plan;

    update_history(survey);
    fill_plan(survey, &plan);
    if (survey->plan.manual > 0 && !survey->preview) {
        options.goals &= BALANCE_GOAL(BALANCE_HEAL);
    }
    if (survey->goals != 0) {
        balance_plan(&plan, &options, &survey->plan.outcome);
        take_steps(survey, &plan);
        take_unhealed(survey, &plan);
    }
    reassignment_plan_deinit(&plan);
}
