/* What an operator should know about mirrors, and what to do, for the command and the console. Pure. The texts quote
 * servers, so they are not yet safe for a terminal. */
#ifndef MIRROR_REMARKS_H
#define MIRROR_REMARKS_H

#include "common/json/json.h"
#include "common/mirror/status.h"

#define MIRROR_REMARKS_MAX 50

/* Something that an operator should know. Partitions with the same cause share one remark. */
struct mirror_remark {
    struct string link;
    struct string name; /* stable and in snake_case */
    bool problem;       /* false: a notice */
    bool listed;        /* it repeats the link's list of differences, for those who do not show that */
    struct string message;
    const char *remedy; /* a literal; NULL: the message has it, or there is none */
    size_t subjects;    /* how many it stands for; 0: it is about the link */
    /* Private. */
    struct string cause;
};

struct mirror_remarks {
    struct mirror_remark items[MIRROR_REMARKS_MAX];
    size_t count;
    size_t omitted;   /* further ones */
    bool any_problem; /* including those */
};

/* Explains each verdict in the view that is a problem, and what a promotion waits for. The texts are in `arena`, or
 * borrowed from the view. */
void mirror_remarks_collect(const struct mirror_view *view, struct arena *arena, struct mirror_remarks *remarks);
/* The same, but a remark names up to 100 subjects instead of three. */
void mirror_remarks_collect_details(const struct mirror_view *view, struct arena *arena,
                                    struct mirror_remarks *remarks);
/* Writes the members "remarks" and "remarks_omitted" of the open object. */
void mirror_remarks_json(const struct mirror_remarks *remarks, struct json_writer *json);

#endif
