/* See directory_problems.h. */
#include "common/rpc/directory_problems.h"

void problems_add_directory(struct problems *problems, const struct impaired_directory *directory)
{
    static const struct {
        enum problem_id id;
        const char *text;
    } KINDS[DIRECTORY_STATE_COUNT] = {
        [DIRECTORY_RECOVERING] = {PROBLEM_LOG_DIRECTORY_RECOVERING,
                                  "is recovering: its replicas return within five minutes if it keeps working"},
        [DIRECTORY_SLOW] = {PROBLEM_LOG_DIRECTORY_SLOW,
                            "is slow, as its syncs take far longer than those of other nodes: check the disk and what "
                            "else uses it"},
        [DIRECTORY_FULL] = {PROBLEM_LOG_DIRECTORY_FULL,
                            "is full: free 128 MiB or 2 % of it, or grow the disk"},
        [DIRECTORY_HUNG] = {PROBLEM_LOG_DIRECTORY_HUNG,
                            "is hung, as it completes no write: check the disk and the kernel's log"},
    };

    if (directory->state != DIRECTORY_HEALTHY) {
        problems_add(problems, KINDS[directory->state].id, "the disk of %.*s on node %d %s",
                     STRING_ARGS(directory->path), directory->node, KINDS[directory->state].text);
    }
}

void problems_add_offline_directory(struct problems *problems, int32_t node, struct string path)
{
    problems_add(problems, PROBLEM_LOG_DIRECTORY_OFFLINE, "node %d cannot write to %.*s, see its log for the cause",
                 node, STRING_ARGS(path));
}

void problems_add_directories(struct problems *problems, const struct image *image)
{
    for (size_t i = 0; i < image_impaired_count(image); i++) {
        const struct impaired_directory directory = image_impaired_at(image, i);

        problems_add_directory(problems, &directory);
    }
}
