/* millrace events: the cluster's history of changes (common/events/event_log.h). */
#include "cli/client/session.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/text/position.h"
#include "common/base/memory.h"
#include "common/events/event.h"
#include "common/json/json_verbatim.h"
#include "common/sasl/membership.h"
#include "wire/describe_cluster.h"

#include <time.h>

#define READING "read the events"
#define EVENT_TIME_SIZE 32

struct event_filter {
    int64_t from_ms;
    int64_t until_ms;
    const char *topic; /* each of these three may be NULL */
    const char *group;
    const char *user;
};

/* The responses, which the events borrow. */
struct event_page {
    struct event_page *newer;
    struct reply reply;
    const struct describe_cluster_response *body;
};

static bool read_time(const struct cli *cli, const char *option, int64_t now_ms, int64_t *time_ms)
{
    const char *text = arguments_value(&cli->arguments, option);

    if (text != NULL && !moment_parse(text, now_ms, time_ms)) {
        cli_error("--%s: \"%s\" is not a time; give one such as 1d (ago) or 2026-12-24T18:30 (UTC)", option, text);
        return false;
    }
    return true;
}

/* A name that ends in * is a prefix. */
static bool is_wanted(struct string value, const char *wanted)
{
    if (wanted == NULL) {
        return true;
    }
    return string_ends_with(string_of(wanted), STRING("*"))
               ? value.size > 0 && string_starts_with(value, (struct string){wanted, strlen(wanted) - 1})
               : string_is(value, wanted);
}

/* The name in a principal; the whole of one that is not a user's. */
static struct string user_of(struct string principal)
{
    const struct string prefix = STRING(PRINCIPAL_PREFIX);

    return string_starts_with(principal, prefix)
               ? (struct string){principal.data + prefix.size, principal.size - prefix.size}
               : principal;
}

static bool passes(const struct event_filter *filter, const struct cluster_event *event)
{
    return event->time_ms < filter->until_ms && is_wanted(event->topic, filter->topic) &&
           is_wanted(event->group, filter->group) &&
           (is_wanted(event->principal, filter->user) || is_wanted(user_of(event->principal), filter->user));
}

static void member_or_null(struct json_writer *json, const char *name, struct string text)
{
    json_member_string(json, name, text.size > 0 ? text : STRING_NULL);
}

static void event_json(struct json_writer *json, const struct cluster_event *event)
{
    json_begin_object(json);
    json_member_number(json, "id", event->id);
    json_member_number(json, "time_ms", event->time_ms);
    json_member_string(json, "kind", event->kind);
    json_member_text(json, "severity", event->warning ? "warning" : "info");
    json_member_string(json, "text", event->text);
    member_or_null(json, "principal", event->principal);
    member_or_null(json, "address", event->address);
    member_or_null(json, "client_id", event->client_id);
    member_or_null(json, "topic", event->topic);
    member_or_null(json, "group", event->group);
    json_member_known(json, "node", event->node);
    json_name(json, "details");
    json_verbatim(json, event->details.size > 0 ? event->details : STRING("null"));
    json_end_object(json);
}

static const char *event_time_format(int64_t time_ms, char text[EVENT_TIME_SIZE])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm utc = {0};

    (void)gmtime_r(&seconds, &utc);
    return strftime(text, EVENT_TIME_SIZE, "%Y-%m-%dT%H:%M:%SZ", &utc) > 0 ? text : "-";
}

static void event_row(struct table *table, const struct cluster_event *event)
{
    const struct string who[] = {user_of(event->principal), event->address, event->client_id};
    char text[EVENT_TIME_SIZE];

    table_cell(table, "%s", event_time_format(event->time_ms, text));
    for (size_t i = 0; i < ARRAY_COUNT(who); i++) {
        table_string(table, who[i].size > 0 ? who[i] : STRING("-"));
    }
    table_string(table, event->text);
}

/* The server sends the newest events first, so each response becomes `*oldest`. False after an error line. */
static bool read_pages(struct server *server, int64_t from_ms, struct event_page **oldest)
{
    struct describe_cluster_request request;

    describe_cluster_request_init(&request);
    request.events_from_ms = from_ms;
    for (request.events_before = INT64_MAX; request.events_before > 0;) {
        struct event_page *page = memory_alloc_zero(1, sizeof(*page));

        page->newer = *oldest;
        *oldest = page;
        page->body = server_call_or_complain(server, READING, API_DESCRIBE_CLUSTER, &request, &page->reply);
        if (page->body == NULL || !server_check(server, READING, page->body->error_code, page->body->error_message)) {
            return false;
        }
        if (page->body->events_next < 0 || page->body->events_next >= request.events_before) {
            cli_error("cannot " READING ": the server keeps none; that needs Millrace 0.9.0 or later");
            return false;
        }
        request.events_before = page->body->events_next;
    }
    return true;
}

static void print_events(struct cli *cli, const struct event_filter *filter, const struct event_page *oldest)
{
    char text[EVENT_TIME_SIZE];
    struct table table;

    cli_rows_begin(cli, "events", "TIME USER ADDRESS CLIENT EVENT", &table);
    for (const struct event_page *page = oldest; page != NULL; page = page->newer) {
        for (int32_t i = page->body->events_count - 1; i >= 0; i--) {
            const struct cluster_event *event = &page->body->events[i];

            if (passes(filter, event) && cli->json) {
                event_json(&cli->writer, event);
            } else if (passes(filter, event)) {
                event_row(&table, event);
            }
        }
    }
    cli_rows_end(cli, &table, true);
    if (oldest->body->events_complete_ms > filter->from_ms) {
        cli_note("warning: the history is full, so it lacks events from before %s",
                 event_time_format(oldest->body->events_complete_ms, text));
    }
}

int events_command(struct cli *cli)
{
    struct timespec now = {0};

    (void)timespec_get(&now, TIME_UTC);
    const int64_t now_ms = ((int64_t)now.tv_sec * 1000) + (now.tv_nsec / 1000000);
    struct event_filter filter = {.until_ms = INT64_MAX,
                                  .topic = arguments_value(&cli->arguments, "topic"),
                                  .group = arguments_value(&cli->arguments, "group"),
                                  .user = arguments_value(&cli->arguments, "by")};
    struct event_page *oldest = NULL;

    if (!read_time(cli, "from", now_ms, &filter.from_ms) || !read_time(cli, "until", now_ms, &filter.until_ms)) {
        return EXIT_USAGE;
    }
    if (filter.from_ms > filter.until_ms) {
        cli_error("--from is later than --until");
        return EXIT_USAGE;
    }
    struct server *server = cli_admin(cli);
    const bool read = server != NULL && read_pages(server, filter.from_ms, &oldest);

    if (read && oldest != NULL) {
        print_events(cli, &filter, oldest);
    }
    while (oldest != NULL) {
        struct event_page *page = oldest;

        oldest = page->newer;
        reply_deinit(&page->reply);
        memory_free(page);
    }
    return read ? EXIT_DONE : EXIT_FAILED;
}
