/* Lets the queues of a former source follow their positions in the other cluster. A share group that has had a member
 * takes no copies, and its start offsets do not tell whether they are from before the reversal. Deleting the group
 * ends that, and keeps its configs. */
#include "cli/client/share_groups.h"
#include "cli/group/group_list.h"
#include "cli/mirror/mirror_run.h"

/* Unless --timeout is given. It is longer than the default of group.share.max.session.timeout.ms. */
#define WORKERS_WAIT_MS 65000

struct local_queues {
    struct arena *arena;
    struct buffer names; /* of struct string */
    /* The reversed topics, and the source's groups or NULL. */
    struct string *topics;
    int32_t topic_count;
    const struct mirror_task_result *check;
    uint64_t deadline_ns; /* of waiting for workers */
};

static void keep_local_queue(void *context, const struct list_groups_response_groups *group, int32_t node_id UNUSED)
{
    struct local_queues *queues = context;

    if (string_is(group->protocol_type, "share")) {
        const struct string name = arena_copy_string(queues->arena, group->group_id);

        buffer_append(&queues->names, &name, sizeof(name));
    }
}

static bool topic_was_reversed(const struct local_queues *queues, struct string topic)
{
    for (int32_t i = 0; i < queues->topic_count; i++) {
        if (string_equal(queues->topics[i], topic)) {
            return true;
        }
    }
    return false;
}

/* The number of partitions in which the link would copy the group's position. */
static size_t partitions_at_source(const struct mirror_task_result *check, struct string group)
{
    for (int32_t i = 0; check != NULL && i < check->groups_count; i++) {
        if (string_equal(check->groups[i].name, group)) {
            return (size_t)check->groups[i].partition_count;
        }
    }
    return 0;
}

/* The workers that were lost with this cluster are members until their sessions expire after its restart. */
static bool await_no_workers(struct session *session, struct string name, uint64_t deadline_ns)
{
    for (bool first = true;; first = false) {
        const struct share_group_describe_response_groups *group;
        struct reply reply;
        const bool known = share_group_describe(session, name, "describe the queue", &reply, &group);
        const bool empty = known && (group == NULL || group->members_count == 0);

        reply_deinit(&reply);
        if (!known || empty || session_is_past(session, deadline_ns)) {
            return empty;
        }
        if (first) {
            cli_note("waiting until the workers of queue %s have left, or their sessions have expired", name.data);
        }
        session_sleep(session, MIRROR_POLL_MS);
    }
}

/* A position is given up only if the link will replace all of it. False after an error line: the queue may have gone on
 * at the source, and does not follow. */
static bool follow_queue(const struct mirror_run *run, const struct local_queues *queues, struct string name)
{
    struct session *session = run->cli->session;
    struct group_positions positions = {0};
    const bool known = share_positions_fetch(session, name, &positions);
    size_t started = 0;
    size_t reversed = 0;
    int16_t code;

    for (size_t i = 0; i < positions.count; i++) {
        started += positions.rows[i].facts.committed >= 0;
        reversed += positions.rows[i].facts.committed >= 0 && topic_was_reversed(queues, positions.rows[i].topic);
    }
    group_positions_free(&positions);
    if (known && reversed == 0) {
        return true;
    }
    const bool checked = known && queues->check != NULL;

    if (checked && (reversed < started || partitions_at_source(queues->check, name) < started)) {
        cli_note("warning: queue %s keeps its old position, so it may repeat or skip jobs; if it has gone on in %s, "
                 "stop its workers here, and run: millrace group delete %s", name.data, run->link.data, name.data);
        return true;
    }
    if (checked && await_no_workers(session, name, queues->deadline_ns) && group_delete(session, name, &code)) {
        cli_note("queue %s now follows its position in %s", name.data, run->link.data);
        return true;
    }
    cli_error("the topics are reversed, but queue %s keeps its old position, so it may repeat or skip jobs", name.data);
    cli_hint("if it has gone on in %s, stop its workers here, and run: millrace group delete %s", run->link.data,
             name.data);
    return false;
}

bool mirror_follow_queues(struct mirror_run *run, const struct mirror_change *changes, int32_t count)
{
    struct cli *cli = run->cli;
    const uint32_t wait_ms = arguments_global(&cli->arguments, "timeout") != NULL ? cli->timeout_ms : WORKERS_WAIT_MS;
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);
    struct local_queues queues = {.arena = &run->arena,
                                  .topics = arena_need(&run->arena, (size_t)count, sizeof(*queues.topics)),
                                  .topic_count = count,
                                  .deadline_ns = env_now_ns(cli->session->env) + (wait_ms * NS_PER_MS)};

    for (int32_t i = 0; i < count; i++) { /* the check frees the plan, from which the changes borrow */
        queues.topics[i] = arena_copy_string(&run->arena, changes[i].topic);
    }
    bool done = groups_each(cli, keep_local_queue, &queues);

    if (!done) {
        cli_error("the topics are reversed, but queues may keep their old positions");
        cli_hint("for each that has gone on in %s, run: millrace group delete QUEUE", run->link.data);
    }
    const struct string *names = (const void *)queues.names.data;

    task.as_stored = true;
    queues.check = queues.names.size > 0 ? mirror_run_task(run, "find the queues of link", &task, true) : NULL;
    for (size_t i = 0; i < queues.names.size / sizeof(*names); i++) {
        done = follow_queue(run, &queues, names[i]) && done;
    }
    buffer_deinit(&queues.names);
    return done;
}
