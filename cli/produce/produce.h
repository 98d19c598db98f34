/* The driver of `millrace produce`: what its files share. produce_source.c reads, produce_command.c runs the loop,
 * sender.c talks to the leaders. Callbacks only note what happened and wake the loop; deciding happens between its
 * turns. */
#ifndef CLI_PRODUCE_H
#define CLI_PRODUCE_H

#include "cli/client/properties.h"
#include "cli/client/routes.h"
#include "cli/text/produce_input.h"
#include "common/client/producer.h"

/* Error lines about records; further ones are only counted. */
#define PRODUCE_COMPLAINTS_MAX 10

struct produce {
    struct cli *cli;
    struct session *session;
    struct client_properties properties;
    struct producer producer;
    struct routes routes;
    struct list calls;   /* of struct produce_call, in flight */
    bool woken;          /* something happened since the loop looked */
    bool stale;          /* leaders should be asked for again */
    bool hopeless;       /* a leader cannot take records, an error line said why */
    uint64_t asked_ns;   /* when they were last */
    uint64_t leader_patience_ns; /* --timeout if it was given: so long may no leader take records of a partition */
    int64_t complaints;
    bool shares_identity; /* with an earlier process, so a batch that is out of order is the owner's to report */
    bool waiting_told;   /* a note has said that a leader takes nothing */
    int16_t last_code;    /* of a leader that refused a batch for now; 0: none did */
    bool too_large;       /* a leader has refused a batch for its size */
    size_t message_size_max; /* the topic's max.message.bytes; 0: unknown */
    uint32_t rights;         /* for topic_rights; valid once `rights_known` is set */
    bool rights_known;
    /* Called for each acknowledged batch; may be NULL. */
    void (*acknowledged)(struct produce *produce, const struct producer_batch *batch);
};

/* One iteration of a driver: prepare, add records to the producer, dispatch, wait. The first two return false after an
 * error line if it has to give up. */
bool produce_prepare(struct produce *produce);
bool produce_dispatch(struct produce *produce);
void produce_wait(struct produce *produce, uint32_t most_ms);
/* For session->changed, with the struct produce as its context. */
void produce_server_changed(void *context, struct server *server);

/* Sends all that may be sent now. */
void produce_send(struct produce *produce);
/* Gets or renews the producer's identity; false after an error line if that cannot be. */
bool produce_identify(struct produce *produce);
/* Passes what the routes say on to the producer. */
void produce_take_routes(struct produce *produce);
/* Counts an error about records, and returns whether to print it. Prints a note for the first one omitted. */
bool produce_count_error(struct produce *produce);
/* An error line about a partition, unless there were many already. */
void produce_complain(struct produce *produce, int32_t partition, const char *where, int16_t code,
                      struct string message);

#endif
