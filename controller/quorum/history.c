/* See history.h. */
#include "controller/quorum/history.h"

/* The two lowest bits of an id. The first keeps it from being zero. */
#define ID_VALID UINT64_C(1)
#define ID_FROM_START UINT64_C(2)

#define ANNOUNCEMENT_TERM 1
/* In the field last_index. Other bits are ignored, so a later release can use them. */
#define ANNOUNCEMENT_STAGE UINT64_C(3)
#define ANNOUNCEMENT_UNLISTED UINT64_C(4)

uint64_t quorum_history_id(uint64_t random, bool first_command)
{
    return (random % EDGE_INDEX_MAX & ~ID_FROM_START) | ID_VALID | (first_command ? ID_FROM_START : 0);
}

static bool began_with_id(struct history history)
{
    return (history.id & ID_FROM_START) != 0;
}

/* A log that got its id only later, because an earlier release wrote its first command. */
static bool began_without_id(struct history history)
{
    return history.stage >= HISTORY_USED && !began_with_id(history);
}

bool history_conflicts(struct history a, struct history b)
{
    if (a.stage == HISTORY_COMMITTED && b.stage == HISTORY_COMMITTED) {
        return a.id != b.id;
    }
    /* This protects a survivor that has had no chance to get an id since its upgrade. */
    return (began_with_id(a) && began_without_id(b)) || (began_with_id(b) && began_without_id(a));
}

bool history_may_follow(struct history own, struct history peer)
{
    /* Every later leader has all committed entries in its log, even if it does not yet know that they are committed. */
    return own.stage != HISTORY_COMMITTED || peer.id == own.id;
}

struct edge_message history_announcement_encode(struct history_announcement announcement, int32_t receiver)
{
    const uint64_t flags = (uint64_t)announcement.history.stage | (announcement.unlisted ? ANNOUNCEMENT_UNLISTED : 0);

    return (struct edge_message){.kind = EDGE_APPEND_RESULT,
                                 .stale = true,
                                 .term = ANNOUNCEMENT_TERM,
                                 .receiver = receiver,
                                 .append_result = {.rejected = announcement.history.id, .last_index = flags}};
}

bool history_announcement_decode(const struct edge_message *message, struct history_announcement *announcement)
{
    if (message->kind != EDGE_APPEND_RESULT || !message->stale || message->term != ANNOUNCEMENT_TERM) {
        return false;
    }
    const uint64_t flags = message->append_result.last_index;

    *announcement = (struct history_announcement){
        .history = {.stage = (enum history_stage)(flags & ANNOUNCEMENT_STAGE), .id = message->append_result.rejected},
        .unlisted = (flags & ANNOUNCEMENT_UNLISTED) != 0};
    return true;
}
