/* Describes impaired log directories to `millrace status`. */
#ifndef RPC_DIRECTORY_PROBLEMS_H
#define RPC_DIRECTORY_PROBLEMS_H

#include "common/metadata/directory_states.h"
#include "common/rpc/problems.h"

/* Each of these problems' names begins with this. Their messages name the node, whichever server reports them. */
#define DIRECTORY_PROBLEM_PREFIX "log_directory_"

/* Adds the problem of one directory, unless it is healthy. `directory->key` is not used. */
void problems_add_directory(struct problems *problems, const struct impaired_directory *directory);
void problems_add_offline_directory(struct problems *problems, int32_t node, struct string path);
/* Adds those that the metadata records. Every server reports them, because the directory's node may not respond. */
void problems_add_directories(struct problems *problems, const struct image *image);

#endif
