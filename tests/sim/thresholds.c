/* See thresholds.h. */
#include "tests/sim/thresholds.h"

#include "common/base/assert.h"
#include "common/base/prng.h"
#include "common/base/threshold.h"

#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#define DRAWN_MAX 256
#define SHRUNK_MAX 16
#define SLOTS 1024 /* a power of two */

struct drawn {
    const char *name;
    int64_t value;
    bool small;
};

static struct {
    uint64_t seed;
    const char *only;
    const char *shrunk[SHRUNK_MAX];
    size_t shrunk_count;
    bool slow;
    bool quick_handshakes;
    struct drawn drawn[DRAWN_MAX]; /* in the order of their first use */
    size_t count;
    struct drawn slots[SLOTS]; /* a cache of `drawn` by the address of the name: hot paths ask, too */
} run;

/* Each order of magnitude is about as likely as any other, and both ends occur. */
static int64_t draw_between(struct prng *prng, int64_t least, int64_t most)
{
    const uint64_t span = (uint64_t)(most - least);
    uint64_t bits = 0;

    while (span >> bits != 0) {
        bits++;
    }
    return least + (int64_t)prng_below(prng, (span >> prng_below(prng, bits + 1)) + 1);
}

static bool is_shrunk(const char *name)
{
    for (size_t i = 0; i < run.shrunk_count; i++) {
        if (strcmp(run.shrunk[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* With a few bytes or items per request or segment a distant node falls behind for ever, and results that expire within
 * a round trip reach no client. On a slow disk, a scrub in tiny steps takes longer than the run. */
static bool needs_fast_fetches(const char *name)
{
    static const char *const names[] = {
        "metadata.fetch_bytes", "metadata.block_bytes", "metadata.snapshot_piece_bytes", "reports.isr",
        "log.read_headers",     "fetch.idle_results_ms",         "index.bytes",
        "fetcher.unsynced_responses", "mirror.response_bytes", "share.node_runs", "tier.cache_files",
        "scrub.step_bytes", "disk_queue.slice_bytes"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool sends_messages_to_workers(const char *name)
{
    return strcmp(name, "rpc.large_response_bytes") == 0 || strcmp(name, "rpc.client_decode_bytes") == 0 ||
           strcmp(name, "rpc.decoded_on_loop") == 0;
}

static struct drawn draw(const char *name, int64_t usual, int64_t least, int64_t most)
{
    static const uint64_t eighths[] = {0, 1, 2, 4};
    struct prng prng;
    uint64_t mixed = run.seed;
    uint64_t share;
    bool small;

    ASSERT(least >= 0 && least <= most);
    prng_init(&prng, ~run.seed);
    share = eighths[prng_below(&prng, ARRAY_COUNT(eighths))];
    for (const char *at = name; *at != '\0'; at++) {
        mixed = (mixed ^ (uint8_t)*at) * UINT64_C(0x100000001b3) + run.seed;
    }
    prng_init(&prng, mixed);
    small = prng_below(&prng, 8) < share || is_shrunk(name);
    if (run.only != NULL) {
        small = strstr(name, run.only) != NULL;
    }
    small = small && !(run.slow && needs_fast_fetches(name));
    small = small && !(run.quick_handshakes && sends_messages_to_workers(name));
    return (struct drawn){.name = name, .value = small ? draw_between(&prng, least, most) : usual, .small = small};
}

static int64_t thresholds_get(const char *name, int64_t usual, int64_t least, int64_t most)
{
    struct drawn *slot = &run.slots[(uintptr_t)name % SLOTS];

    if (slot->name != name) {
        size_t i = 0;

        while (i < run.count && strcmp(run.drawn[i].name, name) != 0) {
            i++;
        }
        if (i == run.count) {
            ASSERT(run.count < DRAWN_MAX);
            run.drawn[run.count++] = draw(name, usual, least, most);
        }
        *slot = run.drawn[i];
        slot->name = name;
    }
    return slot->small ? slot->value : usual;
}

void thresholds_begin(uint64_t seed, const char *only)
{
    memset(&run, 0, sizeof(run));
    run.seed = seed;
    run.only = only;
    threshold_source = thresholds_get;
}

void thresholds_shrink(const char *name)
{
    if (!is_shrunk(name)) {
        ASSERT(run.shrunk_count < SHRUNK_MAX);
        run.shrunk[run.shrunk_count++] = name;
    }
}

void thresholds_allow_slow_fetches(void)
{
    run.slow = true;
}

void thresholds_keep_handshakes_quick(void)
{
    run.quick_handshakes = true;
}

void thresholds_end(void)
{
    threshold_source = NULL;
}

void thresholds_tally(struct tally *tally)
{
    char name[TALLY_NAME_SIZE];

    for (size_t i = 0; i < run.count; i++) {
        if (run.drawn[i].small) {
            snprintf(name, sizeof(name), "small: %s", run.drawn[i].name);
            tally_add(tally, name, 1);
        }
    }
}

void thresholds_print(FILE *file)
{
    bool any = false;

    for (size_t i = 0; i < run.count; i++) {
        if (run.drawn[i].small) {
            fprintf(file, "%s %s=%" PRId64, any ? "" : "    small thresholds:", run.drawn[i].name, run.drawn[i].value);
            any = true;
        }
    }
    if (any) {
        fputc('\n', file);
    }
}
