/* The work of a registry that parses schemas. Tasks and results are bytes, so that a child process can do it. */
#ifndef SCHEMA_REGISTRY_ANALYSIS_H
#define SCHEMA_REGISTRY_ANALYSIS_H

#include "common/schema/rules.h"
#include "common/schema/table.h"
#include "common/wire/writer.h"

/* A review succeeds if clients can get the schema in every format. Its text is SCHEMA_FORM_RECORD_AMBIGUITY with the
 * count 1, or if that is empty SCHEMA_FORM_AMBIGUITY. */
enum analysis_kind { ANALYSIS_IDENTIFY, ANALYSIS_PRINT, ANALYSIS_REVIEW, ANALYSIS_COMPARE, ANALYSIS_DIFFERENCES };

/* The identity of an empty form. */
#define IDENTITY_OF_NOTHING 1

/* Of bytes only, because it is hashed and sent as it is. */
struct analysis_question {
    uint8_t kind;   /* enum analysis_kind; the last two take the new schema and then the old one */
    uint8_t type;   /* enum schema_type */
    uint8_t form;   /* enum schema_form, for ANALYSIS_PRINT */
    uint8_t strict; /* the first schema is validated as a new one */
    uint8_t backward;
    uint8_t forward;
    uint8_t lenient;
};

struct analysis_finding {
    struct string type;
    struct string text;
    bool warning;
};

struct analysis {
    uint64_t key; /* for its owner */
    /* STATUS_INVALID for a bad schema, or the analyst's error. */
    enum status status;
    struct string text;                     /* the problem, the printed form, or the first difference */
    uint64_t identities[SCHEMA_IDENTITIES]; /* from SCHEMA_FORM_IDENTITY on; never 0 */
    uint32_t count;                         /* of differences; for a comparison, 1 if it is incompatible */
    size_t finding_count;
    struct analysis_finding *findings;
};

/* Embed it in the state of whatever runs analysis_run. */
struct schema_analyst {
    /* May block. The result is valid until the next call. STATUS_BUSY: not now; the task stays to be asked again. */
    enum status (*run)(struct schema_analyst *analyst, struct bytes task, struct bytes *result,
                       struct schema_problem *problem);
};

/* A task is the question, and then the files of each schema. */
void analysis_write_question(struct writer *task, const struct analysis_question *question);
void analysis_write_files(struct writer *task, const struct schema_file *files, size_t count);
/* Appends the result of a task that these functions wrote. */
void analysis_run(struct bytes task, struct writer *result);
/* Copies an untrusted result into `arena`. False if it is malformed. */
MUST_USE bool analysis_read(struct bytes result, struct arena *arena, struct analysis *analysis);

/* An analyst that parses in the calling process, for schemas that may be trusted. */
struct local_analyst {
    struct schema_analyst analyst;
    struct writer result;
};

void local_analyst_init(struct local_analyst *local);
void local_analyst_deinit(struct local_analyst *local);

#endif
