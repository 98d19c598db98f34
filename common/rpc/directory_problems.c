/* See directory_problems.h. */
#include "common/rpc/directory_problems.h"

#include "common/rpc/verdict.h"
#include "common/wire/error.h"
#include "wire/describe_log_dirs.h"

/* With less free space a disk takes no batch, or none for long. */
#define DESCRIBED_FULL_BYTES (1 << 20)

static const struct {
    enum problem_id id;
    const char *text;
} IMPAIRMENTS[DIRECTORY_STATE_COUNT] = {
    [DIRECTORY_RECOVERING] = {PROBLEM_LOG_DIRECTORY_RECOVERING,
                              "is recovering: its replicas return within five minutes if it keeps working"},
    [DIRECTORY_SLOW] = {PROBLEM_LOG_DIRECTORY_SLOW,
                        "is slow, as its syncs take far longer than those of other nodes: check the disk and what "
                        "else uses it"},
    [DIRECTORY_FULL] = {PROBLEM_LOG_DIRECTORY_FULL, "is full: free 128 MiB or 2 % of it, or grow the disk"},
    [DIRECTORY_HUNG] = {PROBLEM_LOG_DIRECTORY_HUNG,
                        "is hung, as it completes no write: check the disk and the kernel's log"},
};

void problems_add_directory(struct problems *problems, struct problem_subject directory, enum directory_state state)
{
    if (state != DIRECTORY_HEALTHY) {
        problems_add_about(problems, IMPAIRMENTS[state].id, directory, "the disk of %.*s on node %d %s",
                           STRING_ARGS(directory.path), directory.server_id, IMPAIRMENTS[state].text);
    }
}

void problems_add_offline_directory(struct problems *problems, int32_t node, struct string path)
{
    problems_add_about(problems, PROBLEM_LOG_DIRECTORY_OFFLINE,
                       (struct problem_subject){.server_id = node, .path = path},
                       "node %d cannot write to %.*s, see its log for the cause", node, STRING_ARGS(path));
}

void problems_add_directories(struct problems *problems, const struct image *image)
{
    for (size_t i = 0; i < image_impaired_count(image); i++) {
        const struct impaired_directory directory = image_impaired_at(image, i);

        problems_add_directory(problems, (struct problem_subject){.server_id = directory.node, .path = directory.path},
                               directory.state);
    }
}

void problems_add_described_directory(struct problems *problems, int32_t node,
                                      const struct describe_log_dirs_response_results *directory)
{
    if (directory->usable_bytes >= 0 && directory->usable_bytes < DESCRIBED_FULL_BYTES) {
        problems_add_directory(problems, (struct problem_subject){.server_id = node, .path = directory->log_dir},
                               DIRECTORY_FULL);
    } else if (directory->error_code != ERROR_NONE) {
        problems_add_offline_directory(problems, node, directory->log_dir);
    }
}

enum directory_state listed_problem_directory_state(const struct listed_problem *problem)
{
    for (enum directory_state state = DIRECTORY_RECOVERING; state < DIRECTORY_STATE_COUNT; state++) {
        if (listed_problem_is(problem, IMPAIRMENTS[state].id)) {
            return state;
        }
    }
    return DIRECTORY_HEALTHY;
}

enum directory_state problem_list_directory_state(const struct problem_list *list, int32_t node, struct string path)
{
    enum directory_state worst = DIRECTORY_HEALTHY;

    for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
        const enum directory_state state = listed_problem_directory_state(problem);

        if (state > worst && problem->subject.server_id == node &&
            (path.data == NULL || string_equal(problem->subject.path, path))) {
            worst = state;
        }
    }
    return worst;
}
