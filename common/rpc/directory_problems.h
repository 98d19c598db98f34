/* The problems of log directories. Their messages name the node, whichever server reports them. Pure. */
#ifndef RPC_DIRECTORY_PROBLEMS_H
#define RPC_DIRECTORY_PROBLEMS_H

#include "common/metadata/directory_states.h"
#include "common/rpc/problems.h"

struct describe_log_dirs_response_results;
struct listed_problem;

/* Adds the problem of one directory, unless it is healthy. */
void problems_add_directory(struct problems *problems, struct problem_subject directory, enum directory_state state);
void problems_add_offline_directory(struct problems *problems, int32_t node, struct string path);
/* Adds those that the metadata records. Every server reports them, because the directory's node may not respond. */
void problems_add_directories(struct problems *problems, const struct image *image);
/* Adds what DescribeLogDirs shows: a directory that is full or offline. This serves a Kafka broker; our
 * nodes report them too, with the same message. */
void problems_add_described_directory(struct problems *problems, int32_t node,
                                      const struct describe_log_dirs_response_results *directory);

/* DIRECTORY_HEALTHY if the problem is not that of an impaired directory. */
enum directory_state listed_problem_directory_state(const struct listed_problem *problem);
/* The worst state that the list has for a directory of the node or, if `path` is null, for any of them. */
enum directory_state problem_list_directory_state(const struct problem_list *list, int32_t node, struct string path);

#endif
