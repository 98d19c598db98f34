/* Dead-letter topics that several queues share. The offsets of such a topic do not tell whose letters it holds. */
#ifndef CONSOLE_SHARED_LETTERS_H
#define CONSOLE_SHARED_LETTERS_H

#include "common/client/dead_letter_reader.h"
#include "controller/console/sample/table.h"

/* The names of those topics, sorted and in `arena`. They are borrowed from the image. */
struct texts shared_letters_topics(const struct image *image, struct arena *arena);
/* `topic` may be null. */
bool shared_letters_has(struct texts topics, struct string topic);
/* Like dead_reasons_count, without the letters of others. Returns the sum, which includes the unexamined records. */
int64_t shared_letters_count(const struct kafka_runner *runner, const struct image *image, struct string group,
                             const struct partition_offsets *partitions, size_t count, int64_t reasons[DEAD_REASONS]);

#endif
