/* Prints what our assignors deal out to groups whose members come, go and change their minds, for AssignmentCheck.java,
 * which asks Kafka's for the same:
 *
 *     topic NAME HIGH LOW PARTITIONS      the id as two numbers
 *     group NUMBER ASSIGNOR
 *     member ID INSTANCE NAME,NAME        comes, or reads something else; "-" for none
 *     leave ID
 *     target ID HIGH.LOW:0.1.2;...        of every member after each of these, in the order of the record
 *
 * assignment_samples [GROUPS [MEMBERS]]; with `time` before them it prints how long an assignment takes instead. */
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "tests/unit/fixtures/images.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define CLIENT ((struct group_client){.id = STRING("c"), .host = STRING("/h")})

#define TOPICS 6

struct samples {
    struct image_maker maker;
    struct consumer_limits limits;
    struct consumer_group *group;
    struct arena arena;
    struct prng prng;
    int ids;
    bool quiet;
};

static struct uuid topic_id(struct prng *prng)
{
    struct uuid id;

    store_u64(id.data, prng_next(prng));
    store_u64(id.data + 8, prng_next(prng));
    return id;
}

static void add_topics(struct samples *samples)
{
    static const int32_t PARTITIONS[TOPICS] = {1, 7, 12, 50, 100, 333};

    for (int i = 0; i < TOPICS; i++) {
        struct topic_record *record = record_list_add(&samples->maker.records, METADATA_TOPIC_RECORD);
        const struct uuid id = topic_id(&samples->prng);

        record->name = arena_format(&samples->maker.arena, "topic-%d", i);
        record->topic_id = id;
        for (int32_t p = 0; p < PARTITIONS[i]; p++) {
            struct partition_record *row;

            maker_add_partition(&samples->maker, 0, p, 1);
            row = samples->maker.records.records[samples->maker.records.count - 1].message;
            row->topic_id = id;
        }
        printf("topic topic-%d %" PRId64 " %" PRId64 " %d\n", i, load_i64(id.data), load_i64(id.data + 8),
               PARTITIONS[i]);
    }
    maker_apply(&samples->maker);
}

static void print_targets(const struct samples *samples)
{
    LIST_EACH(link, &samples->group->base.members)
    {
        const struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, base.link);

        printf("target %.*s ", STRING_ARGS(member->base.id));
        for (int32_t i = 0; i < assignment_topic_count(member->target); i++) {
            const struct assigned_topic *topic = &member->target->topics[i];

            printf("%" PRId64 ".%" PRId64 ":", load_i64(topic->id.data), load_i64(topic->id.data + 8));
            for (int32_t k = 0; k < topic->count; k++) {
                printf("%s%d", k > 0 ? "." : "", topic->partitions[k]);
            }
            printf(";");
        }
        printf("\n");
    }
    printf("end\n");
}

/* A heartbeat that reads the topics whose bits are set; the first of a member or a later one. */
static void send(struct samples *samples, struct string id, struct string instance, int32_t epoch, unsigned topics)
{
    struct group_step step = {.now_ms = 1, .wall_ms = 1, .image = samples->maker.image, .consumer = &samples->limits};
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request;
    struct string names[TOPICS];

    consumer_group_heartbeat_request_init(&request);
    consumer_group_heartbeat_response_init(&response);
    request.member_id = id;
    request.instance_id = instance;
    request.member_epoch = epoch;
    request.subscribed_topic_names = names;
    request.subscribed_topic_names_count = 0;
    for (int i = 0; i < TOPICS; i++) {
        if (topics & 1U << i) {
            names[request.subscribed_topic_names_count++] = arena_format(&samples->arena, "topic-%d", i);
        }
    }
    consumer_group_heartbeat(samples->group, &request, &CLIENT, &response,
                             &samples->arena, &step);
    if (response.error_code != 0) {
        fprintf(stderr, "error %d: %.*s\n", response.error_code, STRING_ARGS(response.error_message));
        exit(1);
    }
    if (samples->quiet || epoch < 0) {
        return;
    }
    printf("member %.*s %.*s ", STRING_ARGS(id), instance.data != NULL ? (int)instance.size : 1,
           instance.data != NULL ? instance.data : "-");
    for (int32_t i = 0; i < request.subscribed_topic_names_count; i++) {
        printf("%s%.*s", i > 0 ? "," : "", STRING_ARGS(names[i]));
    }
    printf("\n");
    print_targets(samples);
}

static void join(struct samples *samples, unsigned topics)
{
    char text[UUID_TEXT_SIZE + 1];
    const struct string id =
        arena_copy_string(&samples->arena, string_of(uuid_format(topic_id(&samples->prng), text)));
    const bool fixed = prng_below(&samples->prng, 4) == 0;

    send(samples, id, fixed ? arena_format(&samples->arena, "instance-%d", samples->ids++) : STRING_NULL, 0, topics);
}

static struct consumer_member *any_member(struct samples *samples)
{
    const struct list *link = samples->group->base.members.next;

    for (uint64_t i = prng_below(&samples->prng, (uint64_t)samples->group->base.member_count); i > 0; i--) {
        link = link->next;
    }
    return LIST_ENTRY((struct list *)(uintptr_t)link, struct consumer_member, base.link);
}

static void one_group(struct samples *samples, int number, int members)
{
    const bool alike = number % 3 != 2;
    const unsigned topics = 1 + (unsigned)prng_below(&samples->prng, (1U << TOPICS) - 1);

    samples->limits.assignor = number % 4 == 3 ? ASSIGNOR_RANGE : ASSIGNOR_UNIFORM;
    samples->group = consumer_group_create();
    printf("group %d %s\n", number, consumer_assignor_name(samples->limits.assignor));
    for (int i = 0; i < members * 2; i++) {
        const uint64_t event = prng_below(&samples->prng, 8);
        const unsigned own = 1 + (unsigned)prng_below(&samples->prng, (1U << TOPICS) - 1);

        if (event < 5 || samples->group->base.member_count < 2) {
            join(samples, alike ? topics : own);
        } else if (event < 7) {
            const struct consumer_member *member = any_member(samples);
            const struct string id = arena_copy_string(&samples->arena, member->base.id);

            printf("leave %.*s\n", STRING_ARGS(id));
            send(samples, id, arena_copy_string(&samples->arena, member->base.instance_id), MEMBER_EPOCH_LEAVE, 0);
            /* The next one who is heard of has the partitions dealt out. */
            member = any_member(samples);
            send(samples, arena_copy_string(&samples->arena, member->base.id), STRING_NULL, member->base.epoch,
                 alike ? topics : own);
        } else if (!alike) {
            const struct consumer_member *member = any_member(samples);

            send(samples, arena_copy_string(&samples->arena, member->base.id), STRING_NULL, member->base.epoch, own);
        }
        arena_reset(&samples->arena);
    }
    consumer_group_destroy(samples->group);
}

/* One member more in a group of so many. */
static void measure(struct samples *samples, int members)
{
    struct timespec begin;
    struct timespec end;
    struct group_step step = {.wall_ms = 1, .image = samples->maker.image, .consumer = &samples->limits};

    samples->quiet = true;
    samples->limits.assignment_interval_ms = INT32_MAX;
    samples->group = consumer_group_create();
    for (int i = 0; i < members; i++) {
        join(samples, 1U << (TOPICS - 1));
        arena_reset(&samples->arena);
    }
    for (int i = 0; i < 5; i++) {
        clock_gettime(CLOCK_MONOTONIC, &begin);
        consumer_group_assign(samples->group, NULL, false, &step);
        clock_gettime(CLOCK_MONOTONIC, &end);
        printf("%d members: %" PRId64 " us\n", members,
               (int64_t)(end.tv_sec - begin.tv_sec) * 1000000 + (end.tv_nsec - begin.tv_nsec) / 1000);
        join(samples, 1U << (TOPICS - 1));
    }
    consumer_group_destroy(samples->group);
}

int main(int count, char **arguments)
{
    const bool timed = count > 1 && string_is(string_of(arguments[1]), "time");
    const int first = timed ? 2 : 1;
    const int groups = count > first ? (int)strtol(arguments[first], NULL, 10) : 40;
    const int members = count > first + 1 ? (int)strtol(arguments[first + 1], NULL, 10) : 40;
    struct samples samples = {.limits = {.size_max = INT32_MAX, .session_timeout_ms = 1}};

    prng_init(&samples.prng, 1);
    image_maker_init(&samples.maker);
    arena_init(&samples.arena, SIZE_MAX / 2);
    add_topics(&samples);
    if (timed) {
        measure(&samples, members);
    }
    for (int i = 0; !timed && i < groups; i++) {
        one_group(&samples, i, members);
    }
    image_maker_deinit(&samples.maker);
    arena_deinit(&samples.arena);
    return 0;
}
