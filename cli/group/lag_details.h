/* What the table of a group's partitions shows besides their lag: trend, owner and open transaction. */
#ifndef CLI_LAG_DETAILS_H
#define CLI_LAG_DETAILS_H

#include "cli/client/groups.h"
#include "cli/text/table.h"
#include "common/client/group_members.h"
#include "common/client/lag_transactions.h"
#include "common/client/lag_trend.h"

#define LAG_TREND_COLUMN " TREND"
#define LAG_DETAIL_COLUMNS " OWNER OPEN-TRANSACTION"

/* A group's earlier measurements. Start with zeroes. */
struct group_history {
    struct group_positions positions;
    struct lag_history *partitions; /* for each of those */
};

/* Adds a measurement, and forgets the partitions that it lacks. `trends` receives one for each position, unless it is
 * NULL. */
void group_history_add(struct group_history *history, const struct group_positions *positions, int64_t now_ms,
                       struct lag_trend *trends);
void group_history_deinit(struct group_history *history);

/* The arrays have an element for each position. */
struct lag_details {
    struct arena arena;
    struct reply descriptions[4];    /* one for each kind of group */
    struct lag_trend *trends;        /* NULL: not measured */
    struct partition_owners *owners; /* NULL: the coordinator has not described the group */
    struct lag_transaction *transactions;
    int64_t now_ms; /* wall clock */
};

/* `positions` are measured. `history` may be NULL. What cannot be found stays unknown; prints nothing. */
void lag_details_find(struct lag_details *details, struct session *session, struct string group,
                      const struct group_positions *positions, struct group_history *history);
void lag_details_deinit(struct lag_details *details);
/* The cells of LAG_TREND_COLUMN, if there was a history, and of LAG_DETAIL_COLUMNS. */
void lag_details_cells(const struct lag_details *details, size_t index, struct table *table);
void lag_details_members(const struct lag_details *details, size_t index, struct json_writer *json);
/* "0.8 s", "95 s" or "3 h"; "-" if negative. Returns `text`. */
#define AGE_TEXT_SIZE 32
const char *lag_age_text(int64_t ms, char text[AGE_TEXT_SIZE]);

#endif
