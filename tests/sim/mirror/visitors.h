/* A client at each site that stays there. At the source it writes to the topics that the ledger does not know, and
 * commits offsets of groups. At the mirror it tries to write, reads records, and reads and commits offsets:
 *
 *     M7  a consumer gets only what the mirror has committed, and an offset that the source has is not out of range
 *     M8  a copied group's offset does not move back, nor past the mirror's end or the source's commit
 *     M9  after `promote` the group continues at its last commit
 *     M10 a group that has committed at the mirror is not overwritten */
#ifndef SIM_VISITORS_H
#define SIM_VISITORS_H

#include "tests/sim/clients/caller.h"
#include "tests/sim/mirror/pair.h"

#define VISITOR_DOUBTS_MAX 256

struct visitors;

struct visitor {
    struct visitors *visitors;
    unsigned site;
    struct caller caller;
    /* Of the request in flight. */
    unsigned era;
    struct uuid topic_id;
    int64_t offset;
    int64_t floor;
    int64_t shown; /* the highest offset of the copied group that this site is known to have had; -1: none */
    int64_t last;  /* the same, in the last response */
    uint64_t last_ns; /* when that was asked for */
};

struct visitors {
    struct pair *pair;
    struct visitor sites[SITES];
    unsigned era;     /* rises with each cut-over */
    int forgotten;    /* the site where a writer goes on although the application has stopped; -1: none */
    bool local;       /* a commit of the local group at the mirror was acknowledged */
    int64_t sent;     /* the highest offset that the copied group has tried to commit */
    int64_t doubts[VISITOR_DOUBTS_MAX]; /* commits without a response, which may take effect after later ones */
    unsigned doubt_count;
};

void visitors_init(struct visitors *visitors, struct pair *pair);
void visitors_start(struct visitors *visitors);
/* The application has crossed to the pair's new source, by `promote` if `planned`. */
void visitors_cross(struct visitors *visitors, bool planned);
/* Whether no request from before the last cut-over is in flight at the mirror's site. A commit that arrived after the
 * reversal would count as a local one (M10). */
bool visitors_have_crossed(void *context);
/* Whether both sites have shown the same offset of the copied group since `since_ns`. */
bool visitors_agree(const struct visitors *visitors, uint64_t since_ns);

/* Sends one record to the leader of a partition, if there is a connection. `header` may be NULL. */
struct record_header;
void visitor_produce(struct caller *caller, const struct topic_image *topic, int32_t partition, struct bytes value,
                     const struct record_header *header, caller_done *done);

#endif
