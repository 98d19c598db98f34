/* Writing metrics as text: see exposition.h. Pages have hundreds of thousands of lines where there are many partitions,
 * so integers and labels are written by hand. */
#include "common/metrics/exposition.h"

#include "common/base/assert.h"
#include "common/base/encoding.h"
#include "common/metrics/histogram.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define HISTOGRAM_BITS_FIRST 7
#define HISTOGRAM_BITS_LAST 24
#define TOTAL_SIZE 6 /* of "_total" */
#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

static void exposition_text(struct exposition *out, const char *text)
{
    buffer_append(&out->text, text, strlen(text));
}

void exposition_init(struct exposition *out, bool open)
{
    *out = (struct exposition){.open = open};
    buffer_init(&out->text);
}

void exposition_deinit(struct exposition *out)
{
    buffer_deinit(&out->text);
}

static bool ends_with_total(const char *name)
{
    const size_t size = strlen(name);

    return size > TOTAL_SIZE && memcmp(name + size - TOTAL_SIZE, "_total", TOTAL_SIZE) == 0;
}

void exposition_family(struct exposition *out, enum metric_kind kind, const char *name, const char *help)
{
    static const char *const plain_kinds[] = {"counter", "gauge", "histogram", "untyped"};
    static const char *const open_kinds[] = {"counter", "gauge", "histogram", "unknown"};
    size_t size = strlen(name);

    ASSERT(kind != METRIC_COUNTER || ends_with_total(name));
    /* A family of OpenMetrics has the name without what its samples add. */
    size -= out->open && kind == METRIC_COUNTER ? TOTAL_SIZE : 0;
    out->name = name;
    out->kind = kind;
    buffer_append_format(&out->text, "# HELP %.*s %s\n# TYPE %.*s %s\n", (int)size, name, help, (int)size, name,
                         (out->open ? open_kinds : plain_kinds)[kind]);
}

/* Writes the character at `text`, or the one byte if none begins there; returns how many bytes it took. U+FFFD is the
 * escape character: a byte that is not UTF-8 follows it as two hexadecimal digits, and a real U+FFFD is doubled. */
static size_t exposition_character(struct exposition *out, const uint8_t *text, size_t left)
{
    const size_t size = utf8_sequence(text, left);

    if (size == 0) {
        buffer_append_format(&out->text, REPLACEMENT "%02X", text[0]);
        return 1;
    }
    if (size == strlen(REPLACEMENT) && memcmp(text, REPLACEMENT, size) == 0) {
        exposition_text(out, REPLACEMENT);
    }
    buffer_append(&out->text, text, size);
    return size;
}

static void exposition_value(struct exposition *out, struct string value)
{
    const uint8_t *text = (const uint8_t *)value.data;
    size_t at = 0;

    while (at < value.size) {
        const size_t begin = at;

        /* Names are plain as a rule: all at once. */
        while (at < value.size && text[at] >= 0x20 && text[at] < 0x80 && text[at] != '"' && text[at] != '\\') {
            at++;
        }
        buffer_append(&out->text, text + begin, at - begin);
        if (at == value.size) {
            return;
        }
        if (text[at] == '\n') {
            exposition_text(out, "\\n");
            at++;
        } else if (text[at] == '"' || text[at] == '\\') {
            const char escaped[2] = {'\\', (char)text[at]};

            buffer_append(&out->text, escaped, 2);
            at++;
        } else {
            at += exposition_character(out, text + at, value.size - at);
        }
    }
}

/* Up to the value; `le`: a histogram's further label, or NULL. */
static void exposition_sample(struct exposition *out, const char *suffix, const struct metric_label *labels,
                              size_t count, const char *le)
{
    exposition_text(out, out->name);
    exposition_text(out, suffix);
    for (size_t i = 0; i < count; i++) {
        exposition_text(out, i == 0 ? "{" : ",");
        exposition_text(out, labels[i].name);
        exposition_text(out, "=\"");
        exposition_value(out, labels[i].value);
        exposition_text(out, "\"");
    }
    if (le != NULL) {
        buffer_append_format(&out->text, "%sle=\"%s\"", count == 0 ? "{" : ",", le);
    }
    exposition_text(out, count > 0 || le != NULL ? "} " : " ");
}

static void exposition_natural(struct exposition *out, uint64_t value)
{
    char digits[21];
    size_t at = sizeof(digits);

    digits[--at] = '\n';
    do {
        digits[--at] = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    buffer_append(&out->text, digits + at, sizeof(digits) - at);
}

static void exposition_real(struct exposition *out, double value)
{
    if (isnan(value)) {
        exposition_text(out, "NaN\n");
    } else if (isinf(value)) {
        exposition_text(out, value > 0 ? "+Inf\n" : "-Inf\n");
    } else {
        buffer_append_format(&out->text, "%.12g\n", value);
    }
}

void exposition_count(struct exposition *out, const struct metric_label *labels, size_t count, uint64_t value)
{
    exposition_sample(out, "", labels, count, NULL);
    exposition_natural(out, value);
}

void exposition_integer(struct exposition *out, const struct metric_label *labels, size_t count, int64_t value)
{
    exposition_sample(out, "", labels, count, NULL);
    if (value < 0) {
        exposition_text(out, "-");
    }
    exposition_natural(out, value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
}

void exposition_number(struct exposition *out, const struct metric_label *labels, size_t count, double value)
{
    exposition_sample(out, "", labels, count, NULL);
    exposition_real(out, value);
}

void exposition_rows(struct exposition *out, const struct metric_row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        exposition_family(out, rows[i].kind, rows[i].name, rows[i].help);
        exposition_count(out, NULL, 0, rows[i].value);
    }
}

void exposition_histogram(struct exposition *out, const struct metric_label *labels, size_t count,
                          const struct histogram *histogram)
{
    const uint64_t all = histogram_count(histogram);
    char le[32];

    ASSERT(out->kind == METRIC_HISTOGRAM);
    for (unsigned bits = HISTOGRAM_BITS_FIRST; bits <= HISTOGRAM_BITS_LAST; bits++) {
        snprintf(le, sizeof(le), "%.9g", (double)(UINT64_C(1) << bits) / 1e6);
        exposition_sample(out, "_bucket", labels, count, le);
        exposition_natural(out, histogram_count_to(histogram, bits));
    }
    exposition_sample(out, "_bucket", labels, count, "+Inf");
    exposition_natural(out, all);
    exposition_sample(out, "_sum", labels, count, NULL);
    exposition_real(out, (double)histogram->sum_ns / 1e9);
    exposition_sample(out, "_count", labels, count, NULL);
    exposition_natural(out, all);
}

void exposition_end(struct exposition *out)
{
    if (out->open) {
        exposition_text(out, "# EOF\n");
    }
}
