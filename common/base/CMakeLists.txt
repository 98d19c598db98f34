millrace_library(base
    SOURCES arena.c assert.c base64.c buffer.c crc32c.c duration.c encoding.c fair_limit.c hash.c heap.c map.c memory.c
        loop_budget.c status.c threshold.c url.c uuid.c
    LINK ${ISAL_LIBRARY})
