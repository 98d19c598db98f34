/* Lets the queues of a former source follow their positions in the other cluster. A share group that has had a member
 * takes no copies, and its start offsets do not tell whether they are from before the reversal. Deleting the group
 * ends that, and keeps its configs. */
#include "cli/client/groups.h"
#include "cli/group/group_list.h"
#include "cli/mirror/mirror_run.h"

struct local_queues {
    struct arena *arena;
    struct buffer names; /* of struct string */
};

static void keep_local_queue(void *context, const struct list_groups_response_groups *group, int32_t node_id UNUSED)
{
    struct local_queues *queues = context;

    if (string_is(group->protocol_type, "share")) {
        const struct string name = arena_copy_string(queues->arena, group->group_id);

        buffer_append(&queues->names, &name, sizeof(name));
    }
}

static bool is_among_changes(struct string topic, const struct mirror_change *changes, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (string_equal(changes[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

/* The number of partitions in which the link would copy the group's position. */
static int32_t partitions_at_source(const struct mirror_task_result *check, struct string group)
{
    for (int32_t i = 0; check != NULL && i < check->groups_count; i++) {
        if (string_equal(check->groups[i].name, group)) {
            return check->groups[i].partition_count;
        }
    }
    return 0;
}

/* A position is given up only if the link will replace all of it. */
static void follow_queue(struct mirror_run *run, struct string name, const struct mirror_change *changes, int32_t count,
                         const struct mirror_task_result *check)
{
    struct group_positions positions = {0};
    const bool known = share_positions_fetch(run->cli->session, name, &positions);
    size_t started = 0;
    size_t reversed = 0;
    int16_t code;

    for (size_t i = 0; i < positions.count; i++) {
        started += positions.rows[i].facts.committed >= 0;
        reversed += positions.rows[i].facts.committed >= 0 && is_among_changes(positions.rows[i].topic, changes, count);
    }
    group_positions_free(&positions);
    if (known && reversed == 0) {
        return;
    }
    if (known && reversed == started && (size_t)partitions_at_source(check, name) >= started &&
        group_delete(run->cli->session, name, &code)) {
        cli_note("queue %s now follows its position in %s", name.data, run->link.data);
    } else {
        cli_note("warning: queue %s keeps its old position, so it may repeat or skip jobs; if it has gone on in %s, "
                 "stop its workers here, and run: millrace group delete %s", name.data, run->link.data, name.data);
    }
}

void mirror_follow_queues(struct mirror_run *run, const struct mirror_change *changes, int32_t count)
{
    struct mirror_change *reversals = arena_need(&run->arena, (size_t)count, sizeof(*reversals));
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);
    struct local_queues queues = {.arena = &run->arena};

    for (int32_t i = 0; i < count; i++) { /* the check frees the plan, from which the changes borrow */
        reversals[i].topic = arena_copy_string(&run->arena, changes[i].topic);
    }
    if (!groups_each(run->cli, keep_local_queue, &queues)) {
        cli_note("warning: queues may keep their old positions; for each, run: millrace group delete QUEUE");
    }
    const struct string *names = (const void *)queues.names.data;

    task.as_stored = true;
    const struct mirror_task_result *check =
        queues.names.size > 0 ? mirror_run_task(run, "find the queues of link", &task, true) : NULL;

    for (size_t i = 0; i < queues.names.size / sizeof(*names); i++) {
        follow_queue(run, names[i], reversals, count, check);
    }
    buffer_deinit(&queues.names);
}
