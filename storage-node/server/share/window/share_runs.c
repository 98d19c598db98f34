/* See share_runs.h. */
#include "storage-node/server/share/window/share_runs.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdlib.h>

size_t runs_find(const struct share_window *window, int64_t offset)
{
    size_t low = 0;
    size_t high = window->run_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (window->runs[middle]->range.last < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct share_run *runs_first_in(const struct share_window *window, int64_t first, int64_t last)
{
    const size_t index = runs_find(window, first);

    return first <= last && index < window->run_count && window->runs[index]->range.first <= last ? window->runs[index]
                                                                                                : NULL;
}

struct share_run *runs_first_of(const struct share_window *window, enum share_run_state of)
{
    struct heap_node *node = heap_first(&window->queues[of]);

    return node != NULL ? CONTAINER_OF(node, struct share_run, node) : NULL;
}

static void run_enqueue(struct share_window *window, struct share_run *run, uint64_t deadline_ns)
{
    const bool timed = run->state == SHARE_DELAYED || run->state == SHARE_ACQUIRED;

    run->node.key = timed ? deadline_ns : (uint64_t)run->range.first;
    heap_insert(&window->queues[run->state], &run->node);
    window->records[run->state] += range_size(&run->range);
    window->tally->records[run->state] += (uint64_t)range_size(&run->range);
}

static void run_dequeue(struct share_window *window, struct share_run *run)
{
    heap_remove(&window->queues[run->state], &run->node);
    window->records[run->state] -= range_size(&run->range);
    window->tally->records[run->state] -= (uint64_t)range_size(&run->range);
}

/* Inserts a copy of `like` that has the offsets [first, last]. */
static struct share_run *runs_insert(struct share_window *window, const struct share_run *like, int64_t first,
                                     int64_t last)
{
    const size_t index = runs_find(window, first);
    struct share_run *run = memory_copy(like, sizeof(*like));

    ASSERT(first <= last && like->key == 0);
    ASSERT(index == window->run_count || window->runs[index]->range.first > last);
    run->range.first = first;
    run->range.last = last;
    list_init(&run->line);
    MEMORY_GROW(window->runs, window->run_capacity, window->run_count + 1);
    memmove(&window->runs[index + 1], &window->runs[index], (window->run_count - index) * sizeof(struct share_run *));
    window->runs[index] = run;
    window->run_count++;
    window->tally->runs++;
    run_enqueue(window, run, like->node.key);
    return run;
}

struct share_run *runs_add(struct share_window *window, struct share_range range)
{
    const struct share_run run = {.range = range, .state = SHARE_UNREAD, .times = {DELIVERY_AT_ONCE, DELIVERY_NEVER}};

    return runs_insert(window, &run, range.first, range.last);
}

void run_narrow(struct share_window *window, struct share_run *run, int64_t first, int64_t last)
{
    const struct share_range whole = run->range;

    if (first <= whole.first && last >= whole.last) {
        return;
    }
    run_dequeue(window, run);
    run->range.first = first > whole.first ? first : whole.first;
    run->range.last = last < whole.last ? last : whole.last;
    run_enqueue(window, run, run->node.key);
    if (first > whole.first) {
        runs_insert(window, run, whole.first, first - 1);
    }
    if (last < whole.last) {
        runs_insert(window, run, last + 1, whole.last);
    }
}

void run_move(struct share_window *window, struct share_run *run, enum share_run_state to, uint64_t deadline_ns)
{
    run_dequeue(window, run);
    run->state = to;
    run_enqueue(window, run, deadline_ns);
}

/* The map compares whole hashes, and a hash is all that a line knows of its key. */
static bool any_line(const void *value, const void *key)
{
    (void)value;
    (void)key;
    return true;
}

bool run_join_line(struct share_window *window, struct share_run *run, uint64_t key)
{
    struct share_run *head = map_find(&window->lines, key, any_line, NULL);

    ASSERT(run->range.first == run->range.last);
    run->key = key;
    if (head != NULL) {
        list_insert_before(&head->line, &run->line);
    } else {
        map_insert(&window->lines, key, run);
    }
    return head == NULL;
}

struct share_run *run_remove(struct share_window *window, struct share_run *run)
{
    const size_t index = runs_find(window, run->range.first);
    struct share_run *successor = NULL;

    if (run->key != 0 && map_remove(&window->lines, run->key, run) && !list_empty(&run->line)) {
        successor = LIST_ENTRY(run->line.next, struct share_run, line);
        map_insert(&window->lines, run->key, successor);
    }
    list_remove(&run->line);
    run_dequeue(window, run);
    window->run_count--;
    window->tally->runs--;
    memmove(&window->runs[index], &window->runs[index + 1], (window->run_count - index) * sizeof(struct share_run *));
    memory_free(run);
    return successor;
}

static int range_compare(const void *left, const void *right)
{
    const int64_t a = ((const struct share_range *)left)->first;
    const int64_t b = ((const struct share_range *)right)->first;

    return (a > b) - (a < b);
}

void changes_merge(struct share_window *window)
{
    size_t kept = 0;

    if (window->change_count < 2) {
        return;
    }
    qsort(window->changes, window->change_count, sizeof(*window->changes), range_compare);
    for (size_t i = 1; i < window->change_count; i++) {
        if (window->changes[i].first > window->changes[kept].last + 1) {
            window->changes[++kept] = window->changes[i];
        } else if (window->changes[i].last > window->changes[kept].last) {
            window->changes[kept].last = window->changes[i].last;
        }
    }
    window->change_count = kept + 1;
}

void changes_add(struct share_window *window, int64_t first, int64_t last)
{
    window->changed = true;
    if (window->change_count > 0 && window->changes[window->change_count - 1].last + 1 == first) {
        window->changes[window->change_count - 1].last = last;
        return;
    }
    if (window->change_count == window->change_capacity) {
        /* Merging first keeps the list as short as the state is, however long no write can start. */
        changes_merge(window);
        if (2 * window->change_count >= window->change_capacity) {
            MEMORY_GROW(window->changes, window->change_capacity, window->change_capacity + 1);
        }
    }
    window->changes[window->change_count++] = (struct share_range){.first = first, .last = last};
}
