/* The sticky task assignor of streams groups. The members' numbers of active tasks differ by at most one, and so do
 * those of stateful tasks. Each member gets an equal share of every subtopology, and the tasks that are left over are
 * spread over members and processes. Within these quotas, a task goes to:
 *
 *     1. its previous active member
 *     2. a previous standby member, which has its state
 *     3. the next member in round-robin order, which alternates between processes
 *
 * Then the standbys of stateful tasks go to previous standby members, to the previous active member, and round-robin,
 * always on a process that does not have the task yet. A "seat" is a member's position in the round-robin order. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/coordinator/group/streams/streams_group.h"

#include <stdlib.h>

#define NOBODY (-1)

/* Every member may have `least` tasks, and `extra` members may have one more. */
struct quota {
    int32_t least;
    int32_t extra;
};

struct seat {
    struct streams_member *member;
    int32_t process; /* the index of its process */
    int32_t rank;    /* its index among the members of its process */
    int32_t peers;   /* the members of its process, including itself */
    int32_t spare;   /* its active tasks beyond the equal shares */
    int32_t standby;
};

struct assigning {
    struct streams_group *group;
    struct arena arena;
    struct seat *seats; /* in round-robin order: by rank, then by process */
    int32_t seat_count;
    int32_t part_count;
    struct uuid *ids;    /* by subtopology, in the topology's order; not sorted */
    int32_t *first;      /* by subtopology: the index of its first task */
    int32_t task_count;
    int32_t *active;     /* by task: the seat, or NOBODY */
    int32_t standby_count;
    int32_t *standby;    /* by task: `standby_count` seats each */
    int32_t *held;       /* by subtopology and seat: the number of active tasks */
    int32_t *spare;      /* by subtopology: the tasks beyond the equal shares that nobody has yet */
    int32_t *spared;     /* by subtopology and process: the tasks beyond the equal shares that it has */
    bool stateful;       /* which subtopologies are being assigned */
    bool crowded;        /* a member, or its process, may get more than its share of a subtopology's spare tasks */
    int32_t next;        /* the next seat in the round-robin */
};

/* --- seats --- */

static int by_process(const void *left, const void *right)
{
    const struct seat *a = left;
    const struct seat *b = right;

    return string_compare(a->member->process_id, b->member->process_id);
}

static int by_turn(const void *left, const void *right)
{
    const struct seat *a = left;
    const struct seat *b = right;

    return a->rank != b->rank ? a->rank - b->rank : a->process - b->process;
}

static void gather_seats(struct assigning *assigning)
{
    const struct streams_group *group = assigning->group;
    struct seat *seats = arena_need(&assigning->arena, (size_t)group->base.member_count, sizeof(*seats));
    int32_t count = 0;

    LIST_EACH(link, &group->base.members)
    {
        seats[count++].member = LIST_ENTRY(link, struct streams_member, base.link);
    }
    qsort(seats, (size_t)count, sizeof(*seats), by_process);
    for (int32_t i = 1; i < count; i++) {
        const bool neighbour = by_process(&seats[i - 1], &seats[i]) == 0;

        seats[i].process = seats[i - 1].process + (neighbour ? 0 : 1);
        seats[i].rank = neighbour ? seats[i - 1].rank + 1 : 0;
    }
    for (int32_t i = count - 1; i >= 0; i--) {
        seats[i].peers = i + 1 < count && seats[i + 1].rank > 0 ? seats[i + 1].peers : seats[i].rank + 1;
    }
    qsort(seats, (size_t)count, sizeof(*seats), by_turn);
    assigning->seats = seats;
    assigning->seat_count = count;
}

/* --- tasks --- */

static void gather_tasks(struct assigning *assigning, int32_t standby_count)
{
    const struct streams_group_topology_value *topology = &assigning->group->topology->value;
    const int32_t count = topology->subtopologies_count;

    assigning->part_count = count;
    assigning->ids = arena_need(&assigning->arena, (size_t)count, sizeof(*assigning->ids));
    assigning->first = arena_need(&assigning->arena, (size_t)count + 1, sizeof(*assigning->first));
    for (int32_t i = 0; i < count; i++) {
        (void)streams_id_pack(topology->subtopologies[i].subtopology_id, &assigning->ids[i]);
        assigning->first[i + 1] = assigning->first[i] + assigning->group->plan->tasks[i];
    }
    assigning->task_count = assigning->first[count];
    assigning->standby_count = standby_count;
    assigning->active = arena_need(&assigning->arena, (size_t)assigning->task_count, sizeof(int32_t));
    assigning->standby =
        arena_need(&assigning->arena, (size_t)assigning->task_count * (size_t)standby_count, sizeof(int32_t));
    memset(assigning->active, 0xff, (size_t)assigning->task_count * sizeof(int32_t));
    memset(assigning->standby, 0xff, (size_t)assigning->task_count * (size_t)standby_count * sizeof(int32_t));
}

/* The index of a previously assigned task; NOBODY if the task no longer exists. */
static int32_t task_number(const struct assigning *assigning, struct uuid id, int32_t partition)
{
    for (int32_t i = 0; i < assigning->part_count; i++) {
        if (uuid_equal(assigning->ids[i], id)) {
            return partition < assigning->first[i + 1] - assigning->first[i] ? assigning->first[i] + partition : NOBODY;
        }
    }
    return NOBODY;
}

static int32_t part_of(const struct assigning *assigning, int32_t task)
{
    int32_t part = 0;

    while (assigning->first[part + 1] <= task) {
        part++;
    }
    return part;
}

static int32_t part_size(const struct assigning *assigning, int32_t part)
{
    return assigning->first[part + 1] - assigning->first[part];
}

static bool part_has_state(const struct assigning *assigning, int32_t part)
{
    return assigning->group->topology->value.subtopologies[part].state_changelog_topics_count > 0;
}

/* Calls `each` for every task that has the role in a member's previous target. */
static void each_before(struct assigning *assigning, enum task_role role, struct quota *quota,
                        void (*each)(struct assigning *assigning, int32_t task, int32_t seat, struct quota *quota))
{
    for (int32_t seat = 0; seat < assigning->seat_count; seat++) {
        const struct member_assignment *had = assigning->seats[seat].member->target.by_role[role];

        for (int32_t i = 0; i < assignment_topic_count(had); i++) {
            const int32_t first = task_number(assigning, had->topics[i].id, 0);

            for (int32_t k = 0; first != NOBODY && k < had->topics[i].count; k++) {
                const int32_t task = task_number(assigning, had->topics[i].id, had->topics[i].partitions[k]);

                if (task != NOBODY) {
                    each(assigning, task, seat, quota);
                }
            }
        }
    }
}

/* --- assignment --- */

static struct quota quota_make(int32_t tasks, int32_t members)
{
    return (struct quota){tasks / members, tasks % members};
}

/* Whether a member with `has` tasks may take another. Uses up an extra if that is needed. */
static bool quota_take(struct quota *quota, int32_t has)
{
    if (has == quota->least && quota->extra > 0) {
        quota->extra--;
        return true;
    }
    return has < quota->least;
}

/* `quota` is that of the spare tasks. */
static bool add_active(struct assigning *assigning, int32_t part, int32_t task, int32_t seat, struct quota *quota)
{
    const int32_t share = part_size(assigning, part) / assigning->seat_count;
    int32_t *held = &assigning->held[((size_t)part * (size_t)assigning->seat_count) + (size_t)seat];

    if (*held >= share) {
        struct seat *taker = &assigning->seats[seat];
        int32_t *spared = &assigning->spared[((size_t)part * (size_t)assigning->seat_count) + (size_t)taker->process];
        const int64_t all = part_size(assigning, part) % assigning->seat_count;
        const bool has_share = *held > share || (int64_t)*spared * assigning->seat_count >= all * taker->peers;

        if (assigning->spare[part] == 0 || (has_share && !assigning->crowded) || !quota_take(quota, taker->spare)) {
            return false;
        }
        assigning->spare[part]--;
        taker->spare++;
        ++*spared;
    }
    ++*held;
    assigning->active[task] = seat;
    return true;
}

static void take_active(struct assigning *assigning, int32_t task, int32_t seat, struct quota *quota)
{
    const int32_t part = part_of(assigning, task);

    if (assigning->active[task] == NOBODY && part_has_state(assigning, part) == assigning->stateful) {
        (void)add_active(assigning, part, task, seat, quota);
    }
}

/* Offers each task that has no member to all seats in turn. */
static void fill_active(struct assigning *assigning, struct quota *quota)
{
    for (int32_t part = 0; part < assigning->part_count; part++) {
        const int32_t end = part_has_state(assigning, part) == assigning->stateful ? assigning->first[part + 1] : 0;

        for (int32_t task = assigning->first[part]; task < end; task++) {
            for (int32_t tries = 0; assigning->active[task] == NOBODY && tries < assigning->seat_count; tries++) {
                (void)add_active(assigning, part, task, assigning->next, quota);
                assigning->next = (assigning->next + 1) % assigning->seat_count;
            }
            ASSERT(assigning->active[task] != NOBODY || !assigning->crowded);
        }
    }
}

/* The quota for the spare tasks of the next subtopologies, which counts those that the members already have. */
static struct quota spare_quota(const struct assigning *assigning)
{
    int32_t spare = 0;

    for (int32_t part = 0; part < assigning->part_count; part++) {
        if (part_has_state(assigning, part) || !assigning->stateful) {
            spare += part_size(assigning, part) % assigning->seat_count;
        }
    }
    struct quota quota = quota_make(spare, assigning->seat_count);

    for (int32_t seat = 0; seat < assigning->seat_count; seat++) {
        quota.extra -= assigning->seats[seat].spare > quota.least;
    }
    return quota;
}

/* The stateful tasks come first, because moving them costs more. */
static void assign_active(struct assigning *assigning)
{
    const size_t parts = (size_t)assigning->part_count;

    assigning->held = arena_need(&assigning->arena, parts * (size_t)assigning->seat_count, sizeof(int32_t));
    assigning->spared = arena_need(&assigning->arena, parts * (size_t)assigning->seat_count, sizeof(int32_t));
    assigning->spare = arena_need(&assigning->arena, parts, sizeof(int32_t));
    for (int32_t part = 0; part < assigning->part_count; part++) {
        assigning->spare[part] = part_size(assigning, part) % assigning->seat_count;
    }
    for (int kind = 0; kind < 2; kind++) {
        assigning->stateful = kind == 0;
        struct quota quota = spare_quota(assigning);

        for (int attempt = 0; attempt < 2; attempt++) {
            assigning->crowded = attempt > 0;
            each_before(assigning, TASK_ACTIVE, &quota, take_active);
            each_before(assigning, TASK_STANDBY, &quota, take_active);
            fill_active(assigning, &quota);
        }
    }
}

static bool process_has(const struct assigning *assigning, int32_t task, int32_t process)
{
    const int32_t *standby = &assigning->standby[(size_t)task * (size_t)assigning->standby_count];
    bool has = assigning->seats[assigning->active[task]].process == process;

    for (int32_t i = 0; !has && i < assigning->standby_count && standby[i] != NOBODY; i++) {
        has = assigning->seats[standby[i]].process == process;
    }
    return has;
}

/* Returns false if the task has all its standbys, the seat's process has the task, or the member's quota is full. A
 * NULL `quota` is unlimited. */
static bool add_standby(struct assigning *assigning, int32_t task, int32_t seat, struct quota *quota)
{
    int32_t *standby = &assigning->standby[(size_t)task * (size_t)assigning->standby_count];
    int32_t count = 0;

    while (count < assigning->standby_count && standby[count] != NOBODY) {
        count++;
    }
    if (count == assigning->standby_count || process_has(assigning, task, assigning->seats[seat].process) ||
        (quota != NULL && !quota_take(quota, assigning->seats[seat].standby))) {
        return false;
    }
    standby[count] = seat;
    assigning->seats[seat].standby++;
    return true;
}

static void take_standby(struct assigning *assigning, int32_t task, int32_t seat, struct quota *quota)
{
    if (part_has_state(assigning, part_of(assigning, task))) {
        (void)add_standby(assigning, task, seat, quota);
    }
}

/* Tries all seats within the quota, then without it: with few processes, some members must exceed the quota. */
static void fill_standby(struct assigning *assigning, int32_t task, struct quota *quota)
{
    for (int32_t i = 0; i < assigning->standby_count; i++) {
        bool found = false;

        for (int32_t tries = 0; !found && tries < 2 * assigning->seat_count; tries++) {
            found = add_standby(assigning, task, assigning->next, tries < assigning->seat_count ? quota : NULL);
            assigning->next = (assigning->next + 1) % assigning->seat_count;
        }
        if (!found) {
            return; /* every process has the task, or the task has all its standbys */
        }
    }
}

static void assign_standby(struct assigning *assigning)
{
    struct quota quota;
    int32_t tasks = 0;

    for (int32_t part = 0; part < assigning->part_count; part++) {
        tasks += part_has_state(assigning, part) ? part_size(assigning, part) : 0;
    }
    quota = quota_make(tasks * assigning->standby_count, assigning->seat_count);
    each_before(assigning, TASK_STANDBY, &quota, take_standby);
    each_before(assigning, TASK_ACTIVE, &quota, take_standby); /* the previous active member has the state */
    for (int32_t part = 0; part < assigning->part_count; part++) {
        const int32_t end = part_has_state(assigning, part) ? assigning->first[part + 1] : 0;

        for (int32_t task = assigning->first[part]; task < end; task++) {
            fill_standby(assigning, task, &quota);
        }
    }
}

/* --- the result --- */

/* Distributes one role's tasks into `rows`, by seat and subtopology. `holders` has `width` seats per task. The first
 * call counts the tasks; the second, with `counted`, allocates and fills the rows. */
static void fill_rows(struct assigning *assigning, const int32_t *holders, int32_t width, struct assigned_topic *rows,
                      bool counted)
{
    for (int32_t part = 0; part < assigning->part_count; part++) {
        const int32_t first = assigning->first[part];

        for (int32_t i = first * width; i < assigning->first[part + 1] * width; i++) {
            struct assigned_topic *row =
                holders[i] != NOBODY ? &rows[(size_t)holders[i] * (size_t)assigning->part_count + (size_t)part] : NULL;

            if (row != NULL && counted && row->partitions == NULL) {
                row->id = assigning->ids[part];
                row->partitions = arena_need(&assigning->arena, (size_t)row->count, sizeof(int32_t));
                row->count = 0;
            }
            if (row != NULL && counted) {
                row->partitions[row->count] = i / width - first;
            }
            if (row != NULL) {
                row->count++;
            }
        }
    }
}

static void give_role(struct assigning *assigning, enum task_role role, const int32_t *holders, int32_t width,
                      struct streams_tasks *given)
{
    const size_t parts = (size_t)assigning->part_count;
    struct assigned_topic *rows = arena_need(&assigning->arena, (size_t)assigning->seat_count, sizeof(*rows) * parts);

    fill_rows(assigning, holders, width, rows, false);
    fill_rows(assigning, holders, width, rows, true);
    for (int32_t seat = 0; seat < assigning->seat_count; seat++) {
        streams_tasks_take(&given[seat], role, &rows[(size_t)seat * parts], assigning->part_count, &assigning->arena);
    }
}

static void give(struct assigning *assigning)
{
    struct streams_tasks *given = arena_need(&assigning->arena, (size_t)assigning->seat_count, sizeof(*given));

    give_role(assigning, TASK_ACTIVE, assigning->active, 1, given);
    give_role(assigning, TASK_STANDBY, assigning->standby, assigning->standby_count, given);
    for (int32_t seat = 0; seat < assigning->seat_count; seat++) {
        struct streams_member *member = assigning->seats[seat].member;

        if (streams_tasks_same(&given[seat], &member->target)) {
            streams_tasks_free(&given[seat]);
            continue;
        }
        streams_tasks_free(&member->target);
        member->target = given[seat];
        epoch_member_changed(&member->base, MEMBER_CHANGE_TARGET);
    }
}

void streams_group_assign(struct streams_group *group, int32_t standby_count, int64_t wall_ms)
{
    struct assigning assigning = {.group = group};

    if (group->base.member_count > 0) {
        arena_init(&assigning.arena, SIZE_MAX / 2);
        gather_seats(&assigning);
        gather_tasks(&assigning, standby_count);
        assign_active(&assigning);
        if (standby_count > 0) {
            assign_standby(&assigning);
        }
        give(&assigning);
        arena_deinit(&assigning.arena);
    }
    epoch_group_assigned(&group->base, wall_ms);
}
