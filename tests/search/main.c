/* Visits every state of the model breadth first, and prints the shortest way to one that fails a check. */
#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "storage-node/replica/partition.h"
#include "tests/search/checks.h"
#include "tests/search/steps.h"

#include <stdio.h>

#define SLOTS_FIRST ((size_t)1 << 16)

struct bounds {
    const char *name;
    uint8_t min_isr;
    uint8_t writes;
    uint8_t faults;
};

/* Records survive a fault only with a minimum of 2, and only if no wait expires. */
static const struct bounds SEARCHES[] = {
    {"small", 2, 1, 1}, {"minimum-1", 1, 2, 0}, {"minimum-2", 2, 2, 0}, {"fault", 2, 2, 1},
};

/* How a state was first reached. States are numbered in that order. */
struct origin {
    uint32_t parent;
    uint8_t kind;
    uint8_t id;
};

struct search {
    const struct bounds *bounds;
    uint64_t *slots; /* an open hash table of the fingerprints seen; 0: free */
    size_t slot_count;
    uint32_t count;
    struct buffer origins; /* struct origin for each state */
    struct buffer next;    /* struct model for each state of the next depth */
};

static struct model first_state(const struct bounds *bounds)
{
    struct model model = {
        .shared = {
            .epoch = 1, .min_isr = bounds->min_isr, .writes_left = bounds->writes, .faults_left = bounds->faults}};

    for (int id = 0; id < REPLICAS; id++) {
        model.replicas[id] =
            (struct replica){.running = true, .tail = TAIL_TRUSTED, .membership = id == 0 ? LEADING : IN_SYNC};
    }
    return model;
}

static uint64_t hash_words(const void *data, size_t size)
{
    uint64_t hash = size;

    for (size_t at = 0; at < size; at += sizeof(hash)) {
        uint64_t word;

        memcpy(&word, (const char *)data + at, sizeof(word));
        hash = hash_u64(hash ^ word);
    }
    return hash;
}

/* A sum, so that states which differ only in the order of the replicas count as one. Among ten million states, two
 * share a fingerprint by chance with a probability of 1 in 100,000. */
static uint64_t fingerprint(const struct model *model)
{
    uint64_t sum = hash_words(&model->shared, sizeof(model->shared));

    _Static_assert(sizeof(struct shared) % sizeof(sum) == 0 && sizeof(struct replica) % sizeof(sum) == 0, "padding");
    for (int id = 0; id < REPLICAS; id++) {
        sum += hash_words(&model->replicas[id], sizeof(struct replica));
    }
    return sum;
}

static uint64_t *slot_of(const struct search *search, uint64_t print)
{
    size_t at = print & (search->slot_count - 1);

    while (search->slots[at] != 0 && search->slots[at] != print) {
        at = (at + 1) & (search->slot_count - 1);
    }
    return &search->slots[at];
}

static void grow_slots(struct search *search)
{
    uint64_t *old = search->slots;
    const size_t old_count = search->slot_count;

    search->slot_count = old_count > 0 ? 2 * old_count : SLOTS_FIRST;
    search->slots = memory_alloc_zero(search->slot_count, sizeof(*old));
    for (size_t i = 0; i < old_count; i++) {
        if (old[i] != 0) {
            *slot_of(search, old[i]) = old[i];
        }
    }
    memory_free(old);
}

/* False: the state is known. */
static bool add_state(struct search *search, const struct model *model, struct origin origin)
{
    const uint64_t print = fingerprint(model);

    if (search->count >= search->slot_count / 2) {
        grow_slots(search);
    }
    uint64_t *slot = slot_of(search, print);

    if (*slot == print) {
        return false;
    }
    *slot = print;
    search->count++;
    buffer_append(&search->origins, &origin, sizeof(origin));
    buffer_append(&search->next, model, sizeof(*model));
    return true;
}

static void print_replica(const struct replica *replica)
{
    static const char *const memberships[] = {"", "ELR", "ISR", "leader"};
    const bool sure = replica->tail == TAIL_TRUSTED || replica->tail == TAIL_CONFIRMED;

    printf(" | %-4s %-6s ", replica->running ? "" : "down", memberships[replica->membership]);
    for (int at = 0; at < RECORDS_MAX; at++) {
        putchar(at < replica->log.end ? '0' + replica->log.epochs[at] : '.');
    }
    printf("%c hw %d", sure ? ' ' : '?', replica->high_watermark);
}

/* Only the origins of states are stored, so their steps are taken again. */
static void print_trace(const struct search *search, struct origin last)
{
    struct model model = first_state(search->bounds);
    struct buffer path = {0};

    buffer_append(&path, &last, sizeof(last));
    while (last.parent != 0) {
        memcpy(&last, search->origins.data + last.parent * sizeof(last), sizeof(last));
        buffer_append(&path, &last, sizeof(last));
    }
    for (size_t at = path.size; at > 0; at -= sizeof(last)) {
        memcpy(&last, path.data + at - sizeof(last), sizeof(last));
        (void)step_take(&model, (enum step_kind)last.kind, last.id);
        printf("  %d %-35s", last.id, step_text((enum step_kind)last.kind));
        for (int id = 0; id < REPLICAS; id++) {
            print_replica(&model.replicas[id]);
        }
        putchar('\n');
    }
    buffer_deinit(&path);
}

/* Adds the successors of state `number`. False: one of them fails a check. */
static bool expand(struct search *search, const struct model *model, uint32_t number)
{
    struct model next = *model;

    for (int i = 0; i < STEP_KINDS * REPLICAS; i++) {
        const struct origin origin = {number, (uint8_t)(i / REPLICAS), (uint8_t)(i % REPLICAS)};

        if ((origin.kind == STEP_EXPIRE && search->bounds->faults > 0) ||
            !step_take(&next, (enum step_kind)origin.kind, origin.id) || memcmp(&next, model, sizeof(next)) == 0) {
            continue;
        }
        const char *failure = check_records(&next);

        if (failure == NULL && add_state(search, &next, origin)) {
            failure = check_service(&next);
        }
        if (failure != NULL) {
            printf("[  FAILED  ] %s\n", failure);
            print_trace(search, origin);
            return false;
        }
        next = *model;
    }
    return true;
}

static bool run_search(const struct bounds *bounds)
{
    struct search search = {.bounds = bounds};
    const struct model first = first_state(bounds);
    uint32_t number = 0;
    bool holds = add_state(&search, &first, (struct origin){0});

    ASSERT(bounds->writes <= RECORDS_MAX);
    while (holds && search.next.size > 0) {
        struct buffer depth = search.next;

        buffer_init(&search.next);
        for (size_t at = 0; holds && at < depth.size; at += sizeof(first)) {
            holds = expand(&search, (const struct model *)(depth.data + at), number++);
        }
        buffer_deinit(&depth);
    }
    printf("%s: %u states, %s\n", bounds->name, search.count, holds ? "all checks hold" : "stopped");
    buffer_deinit(&search.next);
    buffer_deinit(&search.origins);
    memory_free(search.slots);
    return holds;
}

int main(int argc, char **argv)
{
    bool found = false;

    for (size_t i = 0; i < ARRAY_COUNT(SEARCHES); i++) {
        if (argc == 1 || (argc == 2 && strcmp(argv[1], SEARCHES[i].name) == 0)) {
            found = true;
            if (!run_search(&SEARCHES[i])) {
                return 1;
            }
        }
    }
    if (!found) {
        (void)fputs("usage: test_replication_search [small | minimum-1 | minimum-2 | fault]\n", stderr);
    }
    return found ? 0 : 2;
}
