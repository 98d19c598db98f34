/* See verdict.h. */
#include "common/rpc/verdict.h"

#include "common/base/buffer.h"
#include "wire/describe_cluster.h"

/* A line names this many servers of one problem, and counts the rest. */
#define REPORTERS_NAMED_MAX 3

static struct listed_problem *find_or_list(struct problem_list *list, const struct listed_problem *problem)
{
    struct listed_problem **at = &list->first;

    while (*at != NULL && !((*at)->severity == problem->severity && string_equal((*at)->name, problem->name) &&
                            string_equal((*at)->message, problem->message))) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = arena_need(list->arena, 1, sizeof(**at));
        **at = (struct listed_problem){.kind = problem_kind_named(problem->name, problem->severity),
                                       .name = arena_copy_string(list->arena, problem->name),
                                       .severity = problem->severity,
                                       .message = arena_copy_string(list->arena, problem->message),
                                       .subject = {.server_id = -1}};
    }
    struct problem_subject *subject = &(*at)->subject;

    /* Not every reporter knows the subject. */
    if (subject->server_id < 0 && problem->subject.server_id >= 0) {
        subject->server_id = problem->subject.server_id;
        subject->path = arena_copy_string(list->arena, problem->subject.path);
    }
    if (uuid_is_zero(subject->directory_id)) {
        subject->directory_id = problem->subject.directory_id;
    }
    return *at;
}

static void add_reporter(struct problem_list *list, struct listed_problem *problem,
                         const struct problem_reporter *reporter)
{
    struct problem_reporter **at = &problem->reporters;

    while (*at != NULL && !string_equal((*at)->name, reporter->name)) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = arena_need(list->arena, 1, sizeof(**at));
        **at = (struct problem_reporter){.name = arena_copy_string(list->arena, reporter->name),
                                         .node_id = reporter->node_id};
    }
}

void problem_list_add(struct problem_list *list, const struct problem_reporter *reporter,
                      const struct describe_cluster_response_problems *problem)
{
    struct listed_problem *listed = find_or_list(
        list, &(struct listed_problem){
                  .name = problem->name,
                  .severity = problem->severity == PROBLEM_NOTICE ? PROBLEM_NOTICE : PROBLEM_UNHEALTHY,
                  .message = problem->message,
                  .subject = {problem->server_id, problem->path, problem->directory_id}});

    if (reporter != NULL) {
        add_reporter(list, listed, reporter);
    }
}

void problem_list_add_response(struct problem_list *list, const struct problem_reporter *reporter,
                               const struct describe_cluster_response *response)
{
    for (int32_t i = 0; i < response->problems_count; i++) {
        problem_list_add(list, reporter, &response->problems[i]);
    }
}

void problem_list_copy(struct problem_list *list, const struct listed_problem *problem)
{
    struct listed_problem *copy = find_or_list(list, problem);

    for (const struct problem_reporter *reporter = problem->reporters; reporter != NULL; reporter = reporter->next) {
        add_reporter(list, copy, reporter);
    }
}

bool problem_list_is_healthy(const struct problem_list *list)
{
    const struct listed_problem *problem = list->first;

    while (problem != NULL && problem->severity == PROBLEM_NOTICE) {
        problem = problem->next;
    }
    return problem == NULL;
}

static struct verdict_line line_of(const struct listed_problem *problem, struct arena *arena)
{
    struct string servers = STRING("");
    size_t count = 0;

    if (problem->reporters == NULL || (problem->kind != NULL && (problem->kind->flags & PROBLEM_NAMES_SUBJECT) != 0)) {
        return (struct verdict_line){problem, problem->message};
    }
    for (const struct problem_reporter *reporter = problem->reporters; reporter != NULL; reporter = reporter->next) {
        if (count++ < REPORTERS_NAMED_MAX) {
            servers = arena_format(arena, "%.*s%s%.*s", STRING_ARGS(servers), count > 1 ? ", " : "",
                                   STRING_ARGS(reporter->name));
        }
    }
    if (count > REPORTERS_NAMED_MAX) {
        servers = arena_format(arena, "%.*s and %zu more", STRING_ARGS(servers), count - REPORTERS_NAMED_MAX);
    }
    return (struct verdict_line){
        problem, arena_format(arena, "%.*s: %.*s", STRING_ARGS(servers), STRING_ARGS(problem->message))};
}

struct cluster_verdict cluster_verdict_of(const struct problem_list *list)
{
    struct cluster_verdict verdict = {.healthy = problem_list_is_healthy(list)};
    size_t count = 1;

    for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
        count++;
    }
    verdict.reasons = arena_need(list->arena, count, sizeof(*verdict.reasons));
    verdict.notices = arena_need(list->arena, count, sizeof(*verdict.notices));
    for (int reported = 0; reported <= 1; reported++) {
        for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
            if ((problem->reporters != NULL) != (reported == 1)) {
                continue;
            }
            if (problem->severity == PROBLEM_NOTICE) {
                verdict.notices[verdict.notice_count++] = line_of(problem, list->arena);
            } else {
                verdict.reasons[verdict.reason_count++] = line_of(problem, list->arena);
            }
        }
    }
    return verdict;
}

struct string cluster_verdict_reasons(const struct cluster_verdict *verdict, size_t limit, struct arena *arena)
{
    struct buffer text;

    if (verdict->healthy) {
        return STRING("");
    }
    buffer_init(&text);
    for (size_t i = 0; i < verdict->reason_count && i < limit; i++) {
        buffer_append_format(&text, "%s%.*s", i > 0 ? "; " : "", STRING_ARGS(verdict->reasons[i].text));
    }
    if (verdict->reason_count > limit) {
        buffer_append_format(&text, "; and %zu more", verdict->reason_count - limit);
    }
    const struct string reasons = arena_copy_string(arena, (struct string){(const char *)text.data, text.size});

    buffer_deinit(&text);
    return reasons;
}
