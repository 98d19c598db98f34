/* Receive memory with a bound and a few blocks kept warm. */
#include "common/rpc/server/receive_block.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

void rpc_block_pool_init(struct rpc_block_pool *pool, size_t bytes_max)
{
    *pool = (struct rpc_block_pool){.bytes_max = bytes_max};
    for (size_t i = 0; i < RPC_BLOCK_CLASSES; i++) {
        list_init(&pool->free[i]);
    }
}

void rpc_block_pool_deinit(struct rpc_block_pool *pool)
{
    ASSERT(pool->bytes == 0 && pool->spare_bytes == 0);
    for (size_t i = 0; i < RPC_BLOCK_CLASSES; i++) {
        struct list *link;

        while ((link = list_take_first(&pool->free[i])) != NULL) {
            memory_free(LIST_ENTRY(link, struct rpc_block, link));
        }
    }
}

/* The class whose blocks hold `capacity` bytes; RPC_BLOCK_CLASSES if none does. */
static size_t rpc_block_class(size_t capacity)
{
    size_t class = 0;

    while (class < RPC_BLOCK_CLASSES && capacity > (size_t)RPC_BLOCK_SIZE << class) {
        class++;
    }
    return class;
}

static size_t rpc_block_round(size_t capacity)
{
    const size_t class = rpc_block_class(capacity);

    return class < RPC_BLOCK_CLASSES ? (size_t)RPC_BLOCK_SIZE << class : capacity;
}

/* A free block of `class`, or NULL. */
static struct rpc_block *rpc_block_pool_take(struct rpc_block_pool *pool, size_t class)
{
    struct list *link = class < RPC_BLOCK_CLASSES ? list_take_first(&pool->free[class]) : NULL;

    if (link == NULL) {
        return NULL;
    }
    if (class == 0) {
        pool->small_count--;
    } else {
        pool->large_bytes -= (size_t)RPC_BLOCK_SIZE << class;
        pool->large_least = pool->large_bytes < pool->large_least ? pool->large_bytes : pool->large_least;
    }
    return LIST_ENTRY(link, struct rpc_block, link);
}

/* Keeps a block nobody uses; false if there are enough. */
static bool rpc_block_pool_keep(struct rpc_block_pool *pool, struct rpc_block *block)
{
    const size_t class = rpc_block_class(block->capacity);

    if (class == RPC_BLOCK_CLASSES || (class == 0 && pool->small_count >= RPC_BLOCKS_KEPT) ||
        (class > 0 && block->capacity > RPC_LARGE_KEPT_BYTES - pool->large_bytes)) {
        return false;
    }
    if (class == 0) {
        pool->small_count++;
    } else {
        pool->large_bytes += block->capacity;
    }
    list_prepend(&pool->free[class], &block->link);
    return true;
}

bool rpc_block_pool_trim(struct rpc_block_pool *pool)
{
    size_t surplus = pool->large_least;

    for (size_t i = RPC_BLOCK_CLASSES - 1; i > 0; i--) {
        while (surplus >= (size_t)RPC_BLOCK_SIZE << i && !list_empty(&pool->free[i])) {
            struct rpc_block *block = rpc_block_pool_take(pool, i);

            surplus -= block->capacity;
            memory_free(block);
        }
    }
    pool->large_least = pool->large_bytes;
    return pool->large_bytes > 0;
}

static size_t rpc_block_pool_limit(struct rpc_block_pool *pool)
{
    return loop_loan_update(&pool->loan, pool->bytes, pool->bytes_max);
}

static bool rpc_block_pool_has(struct rpc_block_pool *pool, size_t capacity)
{
    const size_t limit =
        rpc_block_pool_limit(pool) - (capacity > RPC_BLOCK_SIZE ? pool->bytes_max / RPC_BLOCKS_SMALL_PART : 0);

    return pool->bytes == 0 || (pool->bytes < limit && capacity <= limit - pool->bytes);
}

static bool rpc_block_reserve_has(struct rpc_block_pool *pool, uint32_t holder, size_t capacity)
{
    const size_t reserve = pool->bytes_max / RPC_RESERVE_PART;

    return pool->bytes_by[holder] + capacity <= reserve / 2 &&
           pool->bytes + capacity <= rpc_block_pool_limit(pool) + reserve;
}

size_t rpc_block_pool_room(struct rpc_block_pool *pool)
{
    const size_t limit = rpc_block_pool_limit(pool);
    const size_t left = pool->bytes < limit ? limit - pool->bytes : 0;

    return left < RPC_BLOCK_SIZE ? 1 : left / RPC_BLOCK_SIZE;
}

/* `block` is a free one of this capacity, or NULL. */
static struct rpc_block *rpc_block_make(struct rpc_block_pool *pool, struct rpc_block *block, size_t capacity)
{
    block = block != NULL ? block : memory_alloc(sizeof(*block) + capacity);
    *block = (struct rpc_block){.pool = pool, .references = 1, .capacity = capacity};
    list_init(&block->link);
    return block;
}

static struct rpc_block *rpc_block_take(struct rpc_block_pool *pool, uint32_t holder, size_t capacity)
{
    struct rpc_block *block = rpc_block_make(pool, rpc_block_pool_take(pool, rpc_block_class(capacity)), capacity);

    block->holder = holder;
    pool->bytes += capacity;
    pool->bytes_by[holder] += capacity;
    (void)rpc_block_pool_limit(pool);
    return block;
}

struct rpc_block *rpc_block_acquire(struct rpc_block_pool *pool, uint32_t holder, size_t capacity)
{
    capacity = rpc_block_round(capacity);
    return rpc_block_pool_has(pool, capacity) || rpc_block_reserve_has(pool, holder, capacity)
               ? rpc_block_take(pool, holder, capacity)
               : NULL;
}

struct rpc_block *rpc_block_extend(struct rpc_block *block, size_t capacity)
{
    struct rpc_block_pool *pool = block->pool;
    struct rpc_block *next = rpc_block_acquire(pool, block->holder, capacity);

    /* Passed on only by a block that goes with it: a request may keep it. */
    if (next == NULL && (block->overdraft ? block->references == 1 : !pool->overdrawn)) {
        next = rpc_block_take(pool, block->holder, rpc_block_round(capacity));
        block->overdraft = false;
        next->overdraft = true;
        pool->overdrawn = true;
    }
    return next;
}

struct rpc_block *rpc_block_lend(struct rpc_block_pool *pool)
{
    struct rpc_block *block = rpc_block_make(pool, rpc_block_pool_take(pool, 0), RPC_BLOCK_SIZE);

    block->lent = true;
    block->holder = RPC_HOLDER_MEMBERS;
    pool->lent++;
    return block;
}

struct rpc_block *rpc_block_spare(struct rpc_block_pool *pool, size_t capacity)
{
    struct rpc_block *block;

    if (pool->spare_bytes + capacity > pool->bytes_max / RPC_SPARE_PART) {
        return NULL;
    }
    block = rpc_block_make(pool, NULL, capacity);
    block->spare = true;
    pool->spare_bytes += capacity;
    return block;
}

struct rpc_block *rpc_block_ref(struct rpc_block *block)
{
    block->references++;
    return block;
}

bool rpc_block_unref(struct rpc_block *block)
{
    struct rpc_block_pool *pool = block->pool;
    const bool lent = block->lent;

    ASSERT(block->references > 0);
    block->references--;
    if (block->references > 0) {
        return block->overdraft && block->references == 1;
    }
    if (block->spare) {
        pool->spare_bytes -= block->capacity;
        memory_free(block);
        return false;
    }
    if (lent) {
        pool->lent--;
    } else {
        pool->bytes -= block->capacity;
        pool->bytes_by[block->holder] -= block->capacity;
        (void)rpc_block_pool_limit(pool);
    }
    if (block->overdraft) {
        pool->overdrawn = false;
    }
    if (!rpc_block_pool_keep(pool, block)) {
        memory_free(block);
    }
    return !lent;
}
