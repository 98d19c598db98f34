/* See parsers.h. */
#include "storage-node/registry/http/parsers.h"

#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/http/workers.h"
#include "common/runtime/schema/process.h"

#include <limits.h>
#include <time.h>

/* One slow schema then delays no other. */
#define PARSERS 2
#define PARSER_TIMEOUT_MS 5000
/* A request with many tasks goes back into the queue after so many seconds. */
#define PARSER_TURN_SECONDS 1

struct parser {
    struct schema_analyst analyst;
    struct schema_process *process;
    time_t turn_began;
};

struct registry_parsers {
    struct registry_analyzer analyzer;
    struct http_workers *workers;
    struct parser each[PARSERS];
};

struct parser_job {
    struct http_job job;
    struct registry_parsers *parsers;
    struct registry_call *call;
};

static time_t parser_now(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

static enum status parser_run(struct schema_analyst *analyst, struct bytes task, struct bytes *result,
                              struct schema_problem *problem)
{
    const struct schema_process_options options = {.timeout_ms = PARSER_TIMEOUT_MS};
    struct parser *parser = CONTAINER_OF(analyst, struct parser, analyst);

    if (parser_now() > parser->turn_began + PARSER_TURN_SECONDS) {
        return STATUS_BUSY;
    }
    if (parser->process == NULL && schema_process_create(&options, &parser->process, problem) != STATUS_OK) {
        return STATUS_IO;
    }
    return schema_process_analyze(parser->process, task, result, problem);
}

static void parser_job_accepted(struct http_job *job UNUSED)
{
}

static void parser_job_run(struct http_job *base, unsigned worker)
{
    struct parser_job *job = CONTAINER_OF(base, struct parser_job, job);
    struct parser *parser = &job->parsers->each[worker];

    parser->analyst.run = parser_run;
    parser->turn_began = parser_now();
    registry_analyze(&job->call->exchange, &parser->analyst);
    registry_call_analyzed(job->call);
    memory_free(job);
}

static bool parsers_submit(struct registry_analyzer *analyzer, struct registry_call *call)
{
    struct registry_parsers *parsers = CONTAINER_OF(analyzer, struct registry_parsers, analyzer);
    struct parser_job *job = memory_alloc(sizeof(*job));

    *job = (struct parser_job){
        .job = {.caller = fair_user_id(call->actor.principal), .accepted = parser_job_accepted, .run = parser_job_run},
        .parsers = parsers,
        .call = call};
    if (!http_workers_submit(parsers->workers, &job->job)) {
        memory_free(job);
        return false;
    }
    return true;
}

struct registry_analyzer *registry_parsers_create(void)
{
    struct registry_parsers *parsers = memory_alloc_zero(1, sizeof(*parsers));

    parsers->analyzer.submit = parsers_submit;
    parsers->workers = http_workers_create(PARSERS, UINT_MAX); /* a connection has one job at most */
    return &parsers->analyzer;
}

void registry_parsers_destroy(struct registry_analyzer *analyzer)
{
    struct registry_parsers *parsers = CONTAINER_OF(analyzer, struct registry_parsers, analyzer);

    http_workers_destroy(parsers->workers);
    for (size_t i = 0; i < PARSERS; i++) {
        schema_process_destroy(parsers->each[i].process);
    }
    memory_free(parsers);
}
