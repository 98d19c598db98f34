/* See status_problems.h. */
#include "cli/cluster/status_problems.h"

#include "cli/text/text.h"
#include "common/rpc/directory_problems.h"

/* Text names this many servers of one problem and counts the rest; JSON names all. */
#define SERVERS_SHOWN_MAX 3

struct reporter {
    struct reporter *next;
    struct string name;
};

struct reported_problem {
    struct reported_problem *next;
    struct string name;
    struct string message;
    bool unhealthy;
    struct reporter *servers;
};

void problem_list_init(struct problem_list *list)
{
    arena_init(&list->arena, SIZE_MAX / 2);
    list->first = NULL;
}

void problem_list_deinit(struct problem_list *list)
{
    arena_deinit(&list->arena);
}

static struct reported_problem *find_or_add(struct problem_list *list,
                                            const struct describe_cluster_response_problems *entry)
{
    const bool unhealthy = entry->severity != PROBLEM_NOTICE;
    struct reported_problem **at = &list->first;

    for (; *at != NULL; at = &(*at)->next) {
        if ((*at)->unhealthy == unhealthy && string_equal((*at)->name, entry->name) &&
            string_equal((*at)->message, entry->message)) {
            return *at;
        }
    }
    *at = arena_need(&list->arena, 1, sizeof(**at));
    **at = (struct reported_problem){.name = arena_copy_string(&list->arena, entry->name),
                                     .message = arena_copy_string(&list->arena, entry->message),
                                     .unhealthy = unhealthy};
    return *at;
}

void problem_list_add(struct problem_list *list, const char *server, const struct describe_cluster_response *response)
{
    for (int32_t i = 0; i < response->problems_count; i++) {
        struct reporter **at = &find_or_add(list, &response->problems[i])->servers;

        while (*at != NULL) {
            at = &(*at)->next;
        }
        *at = arena_need(&list->arena, 1, sizeof(**at));
        **at = (struct reporter){.name = arena_copy_string(&list->arena, string_of(server))};
    }
}

static void append_servers(const struct reported_problem *problem, struct buffer *out)
{
    size_t count = 0;

    /* Servers only relay these problems, and are not at fault. */
    if (string_is(problem->name, "replicas_share_rack") ||
        string_starts_with(problem->name, STRING(DIRECTORY_PROBLEM_PREFIX))) {
        return;
    }
    for (const struct reporter *server = problem->servers; server != NULL; server = server->next, count++) {
        if (count < SERVERS_SHOWN_MAX) {
            buffer_append_format(out, "%s%.*s", count > 0 ? ", " : "", STRING_ARGS(server->name));
        }
    }
    if (count > SERVERS_SHOWN_MAX) {
        buffer_append_format(out, " and %zu more", count - SERVERS_SHOWN_MAX);
    }
    buffer_append_format(out, ": ");
}

bool problem_list_unhealthy(const struct problem_list *list)
{
    const struct reported_problem *problem = list->first;

    while (problem != NULL && !problem->unhealthy) {
        problem = problem->next;
    }
    return problem != NULL;
}

bool problem_list_has(const struct problem_list *list, struct string beginning)
{
    const struct reported_problem *problem = list->first;

    while (problem != NULL && !string_starts_with(problem->message, beginning)) {
        problem = problem->next;
    }
    return problem != NULL;
}

void problem_list_reasons(const struct problem_list *list, struct buffer *reasons)
{
    for (const struct reported_problem *problem = list->first; problem != NULL; problem = problem->next) {
        if (problem->unhealthy) {
            buffer_append_format(reasons, "%s", reasons->size > 0 ? "; " : "");
            append_servers(problem, reasons);
            buffer_append_format(reasons, "%.*s", STRING_ARGS(problem->message));
        }
    }
}

void problem_list_notices(const struct problem_list *list, struct buffer *text)
{
    for (const struct reported_problem *problem = list->first; problem != NULL; problem = problem->next) {
        if (!problem->unhealthy) {
            buffer_append_format(text, "Notice        ");
            append_servers(problem, text);
            text_append_shown(text, problem->message);
            buffer_append_format(text, "\n");
        }
    }
}

void problem_list_json(const struct problem_list *list, struct json_writer *json)
{
    json_name(json, "problems");
    json_begin_array(json);
    for (const struct reported_problem *problem = list->first; problem != NULL; problem = problem->next) {
        json_begin_object(json);
        json_member_string(json, "name", problem->name);
        json_member_text(json, "severity", problem->unhealthy ? "unhealthy" : "notice");
        json_member_string(json, "message", problem->message);
        json_name(json, "servers");
        json_begin_array(json);
        for (const struct reporter *server = problem->servers; server != NULL; server = server->next) {
            json_string(json, server->name);
        }
        json_end_array(json);
        json_end_object(json);
    }
    json_end_array(json);
}
