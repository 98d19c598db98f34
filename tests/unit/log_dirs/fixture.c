/* See fixture.h. */
#include "tests/unit/log_dirs/fixture.h"

#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/env/disk.h"

#include <inttypes.h>
#include <stdio.h>

static uint64_t next_random(void *context)
{
    return prng_next(context);
}

int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    memory_disk_init(&fixture->disk, 1);
    prng_init(&fixture->prng, 4);
    arena_init(&fixture->arena, 1 << 20);
    fixture->paths[0] = STRING("/a");
    fixture->paths[1] = STRING("/b/data");
    fixture->paths[2] = STRING("/c");
    fixture->options = (struct directories_options){.disk = &fixture->disk.disk,
                                                    .paths = fixture->paths,
                                                    .count = 2,
                                                    .node_id = 7,
                                                    .cluster_id = STRING("cluster-one"),
                                                    .random = next_random,
                                                    .random_context = &fixture->prng};
    *state = fixture;
    return 0;
}

void close_all(struct fixture *fixture)
{
    if (fixture->directories != NULL) {
        directories_close(fixture->directories);
        fixture->directories = NULL;
    }
}

int teardown(void **state)
{
    struct fixture *fixture = *state;

    close_all(fixture);
    arena_deinit(&fixture->arena);
    memory_disk_deinit(&fixture->disk);
    memory_free(fixture);
    return 0;
}

void must_open(struct fixture *fixture)
{
    const enum status status = directories_open(&fixture->options, &fixture->directories, fixture->problem);

    if (status != STATUS_OK) {
        fail_msg("%s", fixture->problem);
    }
}

void assert_refused(struct fixture *fixture, enum status status, const char *words)
{
    assert_int_equal(directories_open(&fixture->options, &fixture->directories, fixture->problem), status);
    assert_non_null(strstr(fixture->problem, words));
    fixture->directories = NULL;
}

void make_partition(struct fixture *fixture, const char *path)
{
    assert_int_equal(disk_make_directories(&fixture->disk.disk, path), STATUS_OK);
}

void write_file(struct fixture *fixture, const char *path, const char *text)
{
    assert_int_equal(disk_replace_file(&fixture->disk.disk, path, bytes_of(text, strlen(text))), STATUS_OK);
}

/* The file of owners with these lines. */
void write_owners(struct fixture *fixture, const char *directory, const char *lines)
{
    char path[256];
    char text[512];
    int count = 0;
    int size;

    for (const char *at = lines; (at = strchr(at, '\n')) != NULL; at++) {
        count++;
    }
    size = snprintf(text, sizeof(text), "1\n%d\n%s", count, lines);
    snprintf(text + size, sizeof(text) - (size_t)size, "%08" PRIx32 "\n", crc32c(text, (size_t)size));
    snprintf(path, sizeof(path), "%s" CHECKPOINT_OWNERS, directory);
    write_file(fixture, path, text);
}

struct directory_place place_of_topic(struct fixture *fixture, uint8_t id, const char *topic, int32_t partition)
{
    struct directory_place place;

    assert_true(directories_place(fixture->directories, &fixture->arena, (struct uuid){{id}}, string_of(topic),
                                  partition, UUID_ZERO, &place));
    return place;
}

struct directory_place place_of(struct fixture *fixture, const char *topic, int32_t partition)
{
    return place_of_topic(fixture, 1, topic, partition);
}
