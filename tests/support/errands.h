/* What a loop without threads has to do: messages that came, then jobs that a worker would have. */
#ifndef TESTS_SUPPORT_ERRANDS_H
#define TESTS_SUPPORT_ERRANDS_H

#include "common/env/env.h"

/* Delivers the first of `messages` or, if there is none, does the first of `jobs`; false: there was neither. */
static inline bool peer_queue_do_next(struct list *messages, struct list *jobs)
{
    struct list *link = list_take_first(messages);

    if (link != NULL) {
        struct env_message *message = LIST_ENTRY(link, struct env_message, link);

        message->deliver(message);
        return true;
    }
    link = list_take_first(jobs);
    if (link != NULL) {
        struct env_job *job = LIST_ENTRY(link, struct env_job, link);
        void (*const done)(struct env_job *job) = job->done; /* without it the job may free itself */

        job->work(job);
        if (done != NULL) {
            done(job);
        }
        return true;
    }
    return false;
}

#endif
