/* A follower whose leader may have lost the tail of its log keeps its own records and takes the leadership over
 * (docs/decisions/0073-lost-tails.md).
 *
 * The election is a clean one, so a mistaken suspicion loses nothing. A follower outside the ISR and the ELR first
 * joins the ISR by the usual rule: it reports the offset up to which the two logs are equal as its position. Each
 * fetch meanwhile gets the diverging epoch again, which repeats the decision and the request. */
#ifndef FETCHER_TAKEOVER_H
#define FETCHER_TAKEOVER_H

#include <stdbool.h>
#include <stdint.h>

struct fetch_response_responses_partitions;
struct fetch_state;

/* All zero: none is in progress. */
struct takeover {
    uint64_t since_ns;
    int64_t matched_offset; /* -1: the follower lacks records that it needs to join the ISR */
    int32_t leader_epoch;
    bool active;
};

/* Decides on a response with a diverging epoch, by which the log would be truncated to `cut`. `same_epoch`: this log
 * has that epoch too. True: do not truncate, and fetch again after a pause. */
bool takeover_keeps_tail(struct fetch_state *follow, const struct fetch_response_responses_partitions *result,
                         int64_t cut, bool same_epoch);
/* The field matched_offset of the next fetch. */
int64_t takeover_matched_offset(const struct fetch_state *follow);

#endif
