/* See group_topics.h. */
#include "cli/client/group_topics.h"

#include "common/client/subscriptions.h"
#include "common/wire/error.h"
#include "wire/consumer_group_describe.h"
#include "wire/metadata.h"
#include "wire/streams_group_describe.h"

#include <stdlib.h>

struct subscription {
    struct string topic;
    struct group_positions *group;
};

struct survey {
    struct arena arena;
    struct buffer found; /* of struct subscription, with repetitions */
};

/* The groups of one coordinator, and the requests that describe each kind of them. */
struct inquiry {
    struct inquiry *next;
    struct string *names;
    struct group_positions **groups;
    int32_t count;
    struct describe_groups_request classic;
    struct consumer_group_describe_request consumer;
    struct streams_group_describe_request streams;
    struct reply replies[3];
};

/* A group of another kind is no failure. One topic that the user may not see hides a group's other topics too. */
static bool has_failed(int16_t error)
{
    return error != ERROR_NONE && error != ERROR_GROUP_ID_NOT_FOUND && error != ERROR_UNSUPPORTED_VERSION;
}

static void take_reply(struct session *session, struct survey *survey, const struct inquiry *asked, struct reply *reply)
{
    const void *body = reply_await(session, reply);
    int16_t error = kafka_call_error(&reply->call);
    struct buffer listed;

    buffer_init(&listed);
    for (int32_t i = 0; i < asked->count; i++) {
        struct group_positions *group = asked->groups[i];

        buffer_clear(&listed);
        if (body != NULL) {
            error = subscriptions_list(reply->call.key, body, asked->names[i], i, group->rows, group->count, &listed);
        }
        group->partial = group->partial || has_failed(error);
        for (size_t at = 0; at < listed.size; at += sizeof(struct string)) {
            const struct string *topic = (const void *)(listed.data + at);
            const struct subscription row = {arena_copy_string(&survey->arena, *topic), group};

            buffer_append(&survey->found, &row, sizeof(row));
        }
    }
    buffer_deinit(&listed);
    reply_deinit(reply);
}

static int compare_subscriptions(const void *a, const void *b)
{
    const struct subscription *x = a;
    const struct subscription *y = b;
    const int order = string_compare(x->topic, y->topic);

    return order != 0 ? order : (x->group > y->group) - (x->group < y->group);
}

static void add_rows(const struct subscription *subscription, const struct cached_topic *topic)
{
    struct group_positions *group = subscription->group;
    const size_t sorted = group->count;

    for (int32_t i = 0; topic != NULL && topic->error == ERROR_NONE && i < topic->partition_count; i++) {
        const struct group_positions before = {.rows = group->rows, .count = sorted};
        const struct lag_position *found = group_positions_find(&before, subscription->topic, i);
        struct lag_position *row =
            found != NULL ? &group->rows[found - group->rows] : group_positions_add(group, subscription->topic, i, -1);

        row->facts.subscribed = true;
    }
    if (group->count > sorted) {
        group_positions_sort(group);
    }
}

/* Looks up the topics' partitions. */
static void add_partitions(struct session *session, struct survey *survey)
{
    struct subscription *found = (void *)survey->found.data;
    const size_t count = survey->found.size / sizeof(*found);
    struct metadata_request request = {.topics = arena_need(&survey->arena, count + 1, sizeof(*request.topics))};
    struct reply reply;

    if (count == 0) {
        return;
    }
    qsort(found, count, sizeof(*found), compare_subscriptions);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(found[i].topic, found[i - 1].topic)) {
            request.topics[request.topics_count++].name = found[i].topic;
        }
    }
    const struct kafka_call call = {.key = API_METADATA,
                                    .version_min = METADATA_REQUEST_VERSION_MIN,
                                    .version_max = VERSION_ANY,
                                    .request = &request};
    const bool done = session_call(session, call, &reply) == STATUS_OK;

    for (size_t i = 0; i < count; i++) {
        if (!done) {
            found[i].group->partial = true;
        } else if (i == 0 || compare_subscriptions(&found[i], &found[i - 1]) != 0) {
            add_rows(&found[i], metadata_cache_topic(&session->client.metadata, found[i].topic));
        }
    }
    reply_deinit(&reply);
}

/* Asks the coordinator of the first group about all its groups, and clears their `coordinator`. */
static struct inquiry *inquire(struct arena *arena, const struct string *names, struct group_positions *groups,
                               size_t count)
{
    struct server *coordinator = groups->coordinator;
    struct inquiry *asked = arena_need(arena, 1, sizeof(*asked));

    asked->names = arena_need(arena, count, sizeof(*asked->names));
    asked->groups = (struct group_positions **)arena_need(arena, count, sizeof(struct group_positions *));
    for (size_t i = 0; i < count; i++) {
        if (groups[i].coordinator == coordinator) {
            groups[i].coordinator = NULL;
            asked->names[asked->count] = names[i];
            asked->groups[asked->count++] = &groups[i];
        }
    }
    asked->classic.groups = asked->consumer.group_ids = asked->streams.group_ids = asked->names;
    asked->classic.groups_count = asked->consumer.group_ids_count = asked->streams.group_ids_count = asked->count;
    server_start(coordinator, API_DESCRIBE_GROUPS, 0, &asked->classic, &asked->replies[0]);
    server_start(coordinator, API_CONSUMER_GROUP_DESCRIBE, 0, &asked->consumer, &asked->replies[1]);
    server_start(coordinator, API_STREAMS_GROUP_DESCRIBE, 0, &asked->streams, &asked->replies[2]);
    return asked;
}

void group_topics_add(struct session *session, const struct string *names, struct group_positions *groups, size_t count)
{
    struct inquiry *first = NULL;
    struct inquiry **last = &first;
    struct survey survey;

    arena_init(&survey.arena, SIZE_MAX / 2);
    buffer_init(&survey.found);
    for (size_t i = 0; i < count; i++) {
        if (groups[i].coordinator != NULL) {
            *last = inquire(&survey.arena, &names[i], &groups[i], count - i);
            last = &(*last)->next;
        }
    }
    for (struct inquiry *asked = first; asked != NULL; asked = asked->next) {
        for (size_t i = 0; i < ARRAY_COUNT(asked->replies); i++) {
            take_reply(session, &survey, asked, &asked->replies[i]);
        }
    }
    add_partitions(session, &survey);
    buffer_deinit(&survey.found);
    arena_deinit(&survey.arena);
}
