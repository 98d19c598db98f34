/* Compares the two sites without the product's code for that, from their metadata, their leaders' logs and what
 * clients were told:
 *
 *     M19 when `status` or `promote` reports success, it has listed each difference that it could have seen
 *
 * A difference can be seen once every node of both sites has the metadata that it follows from. */
#ifndef SIM_MODEL_H
#define SIM_MODEL_H

#include "common/mirror/differences.h"
#include "tests/sim/mirror/pair.h"

#define MODEL_ROWS_MAX 128
#define MODEL_SUBJECT_SIZE 160

enum model_kind {
    MODEL_TOPIC,
    MODEL_PARTITIONS,
    MODEL_RECORDS, /* of a promoted topic */
    /* From here on, a promoted topic need not follow its source. */
    MODEL_SETTING,
    MODEL_DEFAULT,
    MODEL_REPLICAS,
    MODEL_ACL,
    MODEL_OFFSET,
    MODEL_KINDS
};

/* The groups of client_orders.h. */
enum model_group { GROUP_WITH_MEMBER, GROUP_IN_TRANSACTION, GROUP_DELETED, MODEL_GROUPS };

struct model_difference {
    enum model_kind kind;
    char subject[MODEL_SUBJECT_SIZE];
    uint64_t value; /* with another, it is another difference. MODEL_RECORDS: their number */
    int64_t image_offsets[SITES];
    uint64_t visible_ns; /* 0: not yet */
    bool present;
};

struct model {
    struct pair *pair;
    unsigned source;
    bool active;
    struct model_difference differences[MODEL_ROWS_MAX];
    size_t difference_count;
    struct model_offset { /* at the source */
        int64_t offset;
        uint64_t since_ns; /* 0: it is not known */
        bool doubtful;     /* a request of this leg has failed, and may yet take effect */
        bool differs;      /* according to model_read_offsets */
    } offsets[MODEL_GROUPS];
};

/* What a command has shown, and up to which times it answers for differences. */
struct model_report {
    const char *command;
    struct model_listed {
        enum model_kind kind;
        char subject[MODEL_SUBJECT_SIZE];
        int64_t loss;
    } listed[MODEL_ROWS_MAX];
    size_t listed_count;
    uint64_t until_ns[MODEL_KINDS];
    /* For a promotion, else NULL: what the operator has accepted, which does not hold it back. No later check compares
     * the kinds from MODEL_SETTING on, so those count as listed unless a complete check has seen the topic's mirror. */
    const struct model_report *accepted;
    bool checked;
};

/* Looks at the sites several times a second from now on, while `active`. */
void model_init(struct model *model, struct pair *pair);
/* A leg begins, with the pair's present source. */
void model_begin(struct model *model);
const char *model_group_name(enum model_group group);
/* A request to change the group's offset at the source has ended. -1 deletes it. */
void model_note_offset(struct model *model, enum model_group group, int64_t offset, bool acknowledged);
/* Asks the mirror for the groups' offsets, and so runs the world. */
void model_read_offsets(struct model *model);
/* Where the own records of a promoted partition begin, or its start if that is later; -1: it has no leader. */
int64_t model_copied_end(const struct model *model, const char *topic, int32_t partition);

void model_list(struct model_report *report, const struct mirror_differences *list);
/* Whether the run has given a cause for this loss. A report may be old, so the cause need not exist any more. */
bool model_explains(const struct model *model, const struct mirror_finding *loss);
/* Fails the world unless M19 holds. */
void model_check(struct model *model, const struct model_report *report);

#endif
