/* Metrics as text, as Prometheus reads them (version 0.0.4) or as OpenMetrics 1.0 has it.
 *
 *     exposition_family(&out, METRIC_COUNTER, "millrace_requests_total", "Requests that were answered.");
 *     exposition_count(&out, count, 2, "api", api, "version", version);
 *
 * A family is written once, with all its samples behind it. Values of labels may be any text: they are escaped, and
 * a byte that is not UTF-8, for which a whole page would be refused, becomes U+FFFD and two hexadecimal digits.
 * Different values always give different labels, so no series appears twice. */
#ifndef METRICS_EXPOSITION_H
#define METRICS_EXPOSITION_H

#include "common/base/buffer.h"

struct histogram;

enum metric_kind {
    METRIC_COUNTER, /* its name ends with _total */
    METRIC_GAUGE,
    METRIC_HISTOGRAM,
    METRIC_UNTYPED /* names that others chose, against the rules for kinds */
};

struct metric_label {
    const char *name;
    struct string value;
};

struct exposition {
    struct buffer text;
    bool open;        /* OpenMetrics */
    const char *name; /* of the family */
    enum metric_kind kind;
};

void exposition_init(struct exposition *out, bool open);
void exposition_deinit(struct exposition *out);
/* `name` is borrowed until the next family or the end. */
void exposition_family(struct exposition *out, enum metric_kind kind, const char *name, const char *help);
/* Samples of the family. Labels are borrowed for the call; NULL with 0 labels. */
void exposition_count(struct exposition *out, const struct metric_label *labels, size_t count, uint64_t value);
void exposition_integer(struct exposition *out, const struct metric_label *labels, size_t count, int64_t value);
void exposition_number(struct exposition *out, const struct metric_label *labels, size_t count, double value);
/* Families of one sample without labels. */
struct metric_row {
    enum metric_kind kind;
    const char *name;
    const char *help;
    uint64_t value;
};
void exposition_rows(struct exposition *out, const struct metric_row *rows, size_t count);
/* Buckets for each power of two of microseconds from 128 us to 17 s, sum and count; in seconds. */
void exposition_histogram(struct exposition *out, const struct metric_label *labels, size_t count,
                          const struct histogram *histogram);
/* The page is complete. */
void exposition_end(struct exposition *out);

#endif
