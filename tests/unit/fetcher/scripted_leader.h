/* The fixture of the replica fetcher's tests: a partition that follows, and a leader whose responses a test scripts. */
#ifndef TESTS_SCRIPTED_LEADER_H
#define TESTS_SCRIPTED_LEADER_H

#include "tests/unit/fixtures/replicas.h"

#include "storage-node/fetcher/replica_fetcher.h"
#include "tests/unit/fixtures/images.h"
#include "tests/unit/rpc/frames.h"
#include "wire/fetch.h"

#define OWN_ID 1
#define LEADER_ID 2
#define OTHER_ID 3
#define SESSION 77
#define EPOCH 5

struct leader {
    struct fixture *fixture;
    struct image_maker maker;
    struct replica_fetchers *fetchers;
    struct fake_stream *stream; /* that it answers on */
    size_t at;                  /* of the requests that came there */
    struct arena arena;
    struct fetch_request *request; /* the last one */
    struct throttle throttle;
    struct disconnected_nodes lost;
    struct request_header header;
    bool waiting; /* the last fetch, for its answer */
};

struct told {
    int16_t error;
    int64_t high_watermark;
    int64_t log_start;
    int32_t diverging_epoch;
    int64_t diverging_end; /* 0: the logs agree */
    struct bytes records;
    int64_t replicated_end;
    int64_t purged_end;
    int64_t compacted_end;
    int32_t first_batch_epoch;
    bool joining;
    bool damaged; /* with diverging_end, which a replica then needs to join the ISR */
    bool offers_takeover; /* likewise */
    bool restarted;
};

extern struct leader leader;
extern const int32_t MEMBERS[3];

struct partition_role role_under(int32_t leader_id, int32_t epoch);
struct partition *follower(void);
void follow_under(int32_t leader_id, int32_t epoch);
void answer(int16_t key, const void *body);
/* The next request on the connection, if one has come: it ends the fetch that waits. */
bool take(void);
/* A connection has come: agrees on versions. */
void agree(void);
/* Agrees on versions, and takes the first fetch. */
void greet(void);
/* What the last fetch says of the partition. */
const struct fetch_request_topics_partitions *named(void);
/* Answers the last fetch about the partition. */
void tell(const struct told *told);
/* A batch as it lies in the leader's log, behind those that `out` has. */
void add_batch(struct buffer *out, int64_t base_offset, int32_t epoch, int32_t records);
/* Two batches up to offset 5, kept and committed up to 3. */
void tell_five(void);
/* Answers for the controllers if the follower announces that it will discard its log. Returns whether it has. */
bool answer_loss(bool granted);
/* Every node listens. */
void on_connect(struct world *world, struct fake_stream *stream);
int setup_follower(void **state);
int teardown_follower(void **state);

#endif
