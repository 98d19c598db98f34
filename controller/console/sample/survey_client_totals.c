/* The survey's totals by client; see survey.h. As for a quota, a client is a principal with a client id. */
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "controller/console/sample/survey.h"

#include <stdlib.h>

static int compare_clients(const void *left, const void *right)
{
    const struct client_row *a = left;
    const struct client_row *b = right;
    int order = string_compare(a->client_id, b->client_id);

    order = order != 0 ? order : string_compare(a->principal, b->principal);
    return order != 0 ? order : a->internal - b->internal;
}

static void add_connection(struct client_total_row *total, const struct client_row *connection)
{
    total->connections++;
    total->requests_per_second += connection->requests_per_second;
    total->bytes_in_per_second += connection->bytes_in_per_second;
    total->bytes_out_per_second += connection->bytes_out_per_second;
    total->bytes_per_second += connection->bytes_per_second;
    total->throttled_ms = int64_max(total->throttled_ms, connection->throttled_ms);
    if (!string_equal(total->software, connection->software)) {
        total->software = STRING("");
    }
}

void survey_total_clients(struct survey *survey)
{
    const size_t count = survey->clients->count;
    struct table *totals = survey->client_totals;
    struct client_row *sorted = memory_alloc_zero(count + 1, sizeof(*sorted));

    for (size_t i = 0; i < count; i++) {
        sorted[i] = *(const struct client_row *)table_row(survey->clients, i);
    }
    qsort(sorted, count, sizeof(*sorted), compare_clients);
    for (size_t first = 0, next = 0; first < count; first = next) {
        struct client_total_row total = {.principal = sorted[first].principal,
                                         .client_id = sorted[first].client_id,
                                         .software = sorted[first].software,
                                         .internal = sorted[first].internal};

        while (next < count && compare_clients(&sorted[first], &sorted[next]) == 0) {
            add_connection(&total, &sorted[next++]);
        }
        table_add(totals, &total);
    }
    totals->incomplete = survey->clients->incomplete;
    memory_free(sorted);
}
