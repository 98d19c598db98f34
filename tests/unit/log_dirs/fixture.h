/* Log directories on a disk in memory, for the tests of directories.h. */
#ifndef TESTS_LOG_DIRS_FIXTURE_H
#define TESTS_LOG_DIRS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/prng.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log_dirs/directories.h"
#include "tests/support/memory_disk.h"

/* Of topics 1 and 2, and of none. */
#define ID_1 "AQAAAAAAAAAAAAAAAAAAAA"
#define ID_2 "AgAAAAAAAAAAAAAAAAAAAA"
#define ID_0 "AAAAAAAAAAAAAAAAAAAAAA"

struct fixture {
    struct memory_disk disk;
    struct prng prng;
    struct arena arena;
    struct directories *directories;
    struct string paths[3];
    struct directories_options options;
    char problem[512];
    size_t seen;
    struct checkpoint_entry last_seen;
    char last_topic[64];
    int64_t last_start;
    int64_t last_watermark;
};

int setup(void **state);
void close_all(struct fixture *fixture);
int teardown(void **state);
void must_open(struct fixture *fixture);
void assert_refused(struct fixture *fixture, enum status status, const char *words);
void make_partition(struct fixture *fixture, const char *path);
void write_file(struct fixture *fixture, const char *path, const char *text);
void write_owners(struct fixture *fixture, const char *directory, const char *lines);
struct directory_place place_of_topic(struct fixture *fixture, uint8_t id, const char *topic, int32_t partition);
struct directory_place place_of(struct fixture *fixture, const char *topic, int32_t partition);

#endif
