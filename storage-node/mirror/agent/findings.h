/* What an agent or a task has to tell the operator. Texts never contain an address or a secret. Pure. */
#ifndef MIRROR_FINDINGS_H
#define MIRROR_FINDINGS_H

#include "common/base/buffer.h"
#include "common/mirror/mirror.h"

/* So many findings of one name are kept; one more says that there are others. */
#define FINDINGS_PER_NAME 25
/* Likewise of losses. The others are summed up in one loss with this subject. Which those are depends on the order of
 * responses and on the selected topics, so the limit is nearly all that a link can accept by name. */
#define LOSSES_PER_NAME (MIRROR_ACCEPTED_MAX - 1000)
#define LOSS_OTHERS "(others)"

enum finding_kind {
    FINDING_NOTICE,
    FINDING_TRANSIENT, /* an error that usually passes by itself, such as an election */
    FINDING_ERROR,
    FINDING_UNREADABLE, /* a lasting error because of which something could not be compared */
    FINDING_LOSS /* from findings_add_loss */
};

/* Something that the source has and the copy lacks (common/mirror/differences.h). The agent and a check must report it
 * alike. With fewer topics selected, its identity must be the same and its size no larger. */
struct loss {
    const char *name; /* static */
    struct string subject;
    struct string topic; /* null: it concerns the whole link */
    int64_t size;        /* at least 1; an acceptance covers no larger loss */
    uint64_t identity;   /* nor one with another identity, such as the hash of a topic id */
};

struct finding {
    struct mirror_finding row;
    enum finding_kind kind;
};

struct findings {
    struct arena arena;
    struct finding *items;
    size_t count;
    size_t capacity;
    struct finding_series *series; /* private: an index of the items */
    size_t failures; /* errors, transient or not, including the ones that were not kept */
};

void findings_init(struct findings *findings);
void findings_deinit(struct findings *findings);
/* `name` is static; the other texts are copied. `subject` may be null. */
void findings_add(struct findings *findings, enum finding_kind kind, const char *name, struct string subject,
                  const char *format, ...) PRINTF_LIKE(5, 6);
/* Copies the texts. Of two losses with the same name and subject, the larger stays. */
void findings_add_loss(struct findings *findings, struct loss loss, const char *format, ...) PRINTF_LIKE(3, 4);
/* Whether there is a finding of the same kind, name and subject, and unless it is a loss, with the same message. */
bool findings_have(const struct findings *findings, const struct finding *finding);
/* The kind of a failure with this Kafka error code. */
enum finding_kind finding_kind_of(int16_t error);
/* Likewise, if the failure has kept something from being read. */
enum finding_kind finding_kind_of_read(int16_t error);
/* Whether something could not be read, so that losses may be missing. */
bool findings_are_partial(const struct findings *findings);
/* Adds the losses of an earlier round, in place of those that this round could not look for. */
void findings_keep_losses(struct findings *findings, const struct findings *earlier);
/* Clears `error` in the losses that the link has accepted, and returns the number of the others. */
size_t findings_apply_acceptances(struct findings *findings, const struct mirror_link *link);
/* Appends copies in `arena` to `rows`, which has room for them. Transient ones are omitted unless `all` is set. */
void findings_copy(const struct findings *findings, bool all, struct arena *arena, struct mirror_finding *rows,
                   int32_t *count);

#endif
