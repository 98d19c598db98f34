/* See directory_problems.h. */
#include "common/rpc/directory_problems.h"

void problems_add_directory(struct problems *problems, const struct impaired_directory *directory)
{
    static const struct {
        const char *name;
        enum problem_severity severity;
        const char *text;
    } KINDS[DIRECTORY_STATE_COUNT] = {
        [DIRECTORY_RECOVERING] = {"log_directory_recovering", PROBLEM_NOTICE,
                                  "is recovering: its replicas return within five minutes if it keeps working"},
        [DIRECTORY_SLOW] = {"log_directory_slow", PROBLEM_UNHEALTHY,
                            "is slow, as its syncs take far longer than those of other nodes: check the disk and what "
                            "else uses it"},
        [DIRECTORY_FULL] = {"log_directory_full", PROBLEM_UNHEALTHY,
                            "is full: free 128 MiB or 2 % of it, or grow the disk"},
        [DIRECTORY_HUNG] = {"log_directory_hung", PROBLEM_UNHEALTHY,
                            "is hung, as it completes no write: check the disk and the kernel's log"},
    };

    if (directory->state != DIRECTORY_HEALTHY) {
        problems_add(problems, KINDS[directory->state].severity, KINDS[directory->state].name,
                     "the disk of %.*s on node %d %s", STRING_ARGS(directory->path), directory->node,
                     KINDS[directory->state].text);
    }
}

void problems_add_directories(struct problems *problems, const struct image *image)
{
    for (size_t i = 0; i < image_impaired_count(image); i++) {
        const struct impaired_directory directory = image_impaired_at(image, i);

        problems_add_directory(problems, &directory);
    }
}
