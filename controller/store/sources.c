/* Chooses the cluster to restore; see survey.h. */
#include "controller/store/backups.h"
#include "controller/store/survey.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define SOURCE_TEXT_SIZE (UUID_TEXT_SIZE + 13)

/* The sources that the operator may have meant. */
struct source_choice {
    struct backup best; /* the last one with topics, or else the first */
    size_t best_skipped;
    size_t matching;
    size_t with_topics; /* of those; one that cannot be read counts */
    struct buffer list;
    struct store_call failure; /* of the last one that cannot be read */
    enum status status;
};

const char *survey_time(int64_t time_ms, char text[SURVEY_TIME_SIZE])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm parts;

    if (gmtime_r(&seconds, &parts) == NULL || strftime(text, SURVEY_TIME_SIZE, "%Y-%m-%d %H:%M:%S UTC", &parts) == 0) {
        (void)snprintf(text, SURVEY_TIME_SIZE, "an unknown time");
    }
    return text;
}

static enum status sources_list(struct store *store, struct buffer *sources, struct config_problem *problem)
{
    struct store_call call = {0};
    const enum status status = store_backup_list(store, &call, sources);

    if (status != STATUS_OK) {
        config_problem_set(problem, "cannot read the store: %s", call.problem);
    }
    return status;
}

/* The history is named only where a cluster has several. `sources` has those of one cluster together. */
static const char *source_text(const struct backup_source *sources, size_t count, size_t index,
                               char text[SOURCE_TEXT_SIZE])
{
    const struct uuid id = sources[index].cluster_id;

    (void)uuid_format(id, text);
    if ((index > 0 && uuid_equal(sources[index - 1].cluster_id, id)) ||
        (index + 1 < count && uuid_equal(sources[index + 1].cluster_id, id))) {
        (void)snprintf(text + UUID_TEXT_SIZE, SOURCE_TEXT_SIZE - UUID_TEXT_SIZE, "/%" PRId32, sources[index].history);
    }
    return text;
}

static bool source_matches(const char *text, const char *wanted)
{
    return wanted == NULL || strcmp(text, wanted) == 0 ||
           (strlen(wanted) == UUID_TEXT_SIZE && strncmp(text, wanted, UUID_TEXT_SIZE) == 0);
}

/* Adds the source to the list, and to the choice if it `matches`. */
static void source_consider(struct store *store, const struct backup_source *source, const char *text, bool matches,
                            struct source_choice *choice)
{
    struct store_call call = {0};
    struct backup backup = {0};
    char when[SURVEY_TIME_SIZE];
    size_t skipped = 0;
    const enum status status = store_backup_load(store, &call, source, &backup, &skipped);

    choice->matching += matches ? 1 : 0;
    if (status != STATUS_OK) {
        buffer_append_format(&choice->list, "  %s  %s\n", text, call.problem);
        if (matches) {
            choice->with_topics++;
            choice->failure = call;
            choice->status = status;
        }
        return;
    }
    const size_t topics = image_topic_count(backup.image);

    buffer_append_format(&choice->list, "  %s  as of %s, %zu topics%s\n", text, survey_time(backup.taken_ms, when),
                         topics, uuid_is_zero(image_former_cluster_at(backup.image, 0)) ? "" : ", itself restored");
    choice->with_topics += matches && topics > 0 ? 1 : 0;
    if (matches && (topics > 0 || choice->best.image == NULL)) {
        image_unref(choice->best.image);
        choice->best = backup;
        choice->best_skipped = skipped;
    } else {
        image_unref(backup.image);
    }
}

static enum status source_decide(const struct source_choice *choice, const struct store *store, const char *wanted,
                                 struct buffer *report, struct config_problem *problem)
{
    const bool unique = choice->matching == 1 || choice->with_topics == 1;

    if (choice->list.size == 0) {
        return config_invalid(problem, "%s has no backup of any cluster: check remote.storage.url", store->url);
    }
    if (unique && choice->status != STATUS_OK) {
        config_problem_set(problem, "cannot read the backup of the metadata: %s", choice->failure.problem);
        return choice->status;
    }
    if (unique) {
        if (choice->best_skipped > 0) {
            buffer_append_format(report, "Warning: the %zu newest backups of the metadata are damaged.\n",
                                 choice->best_skipped);
        }
        return STATUS_OK;
    }
    buffer_append_format(report, "%s has backups of these clusters:\n", store->url);
    buffer_append(report, choice->list.data, choice->list.size);
    return choice->matching == 0
               ? config_invalid(problem, "the store has no backup of a cluster %s: name one from the list", wanted)
               : config_invalid(problem, "name the cluster to restore: --restore-from-store ID");
}

enum status survey_choose(struct store *store, const char *source, struct backup *backup, struct buffer *report,
                          struct config_problem *problem)
{
    struct source_choice choice = {.status = STATUS_OK};
    struct buffer found = {0};
    enum status status = sources_list(store, &found, problem);
    const struct backup_source *sources = (const void *)found.data;
    const size_t count = status == STATUS_OK ? found.size / sizeof(*sources) : 0;

    for (size_t i = 0; i < count; i++) {
        char text[SOURCE_TEXT_SIZE];

        (void)source_text(sources, count, i, text);
        source_consider(store, &sources[i], text, source_matches(text, source), &choice);
    }
    status = status == STATUS_OK ? source_decide(&choice, store, source, report, problem) : status;
    if (status == STATUS_OK) {
        *backup = choice.best;
    } else {
        image_unref(choice.best.image);
    }
    buffer_deinit(&choice.list);
    buffer_deinit(&found);
    return status;
}

enum status survey_check_new_id(struct store *store, struct uuid cluster_id, struct config_problem *problem)
{
    struct buffer found = {0};
    enum status status = sources_list(store, &found, problem);
    const struct backup_source *sources = (const void *)found.data;
    char text[UUID_TEXT_SIZE + 1];

    for (size_t i = 0; status == STATUS_OK && i < found.size / sizeof(*sources); i++) {
        if (uuid_equal(sources[i].cluster_id, cluster_id)) {
            status = config_invalid(problem,
                                    "the store already has a cluster %s, and the restored one needs a new id: change "
                                    "or remove cluster.id in the files of all servers, and empty their directories",
                                    uuid_format(cluster_id, text));
        }
    }
    buffer_deinit(&found);
    return status;
}
