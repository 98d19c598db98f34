/* See principal_rules.h. */
#include "common/tls/principal_rules.h"

#include "common/base/memory.h"
#include "common/pattern/pattern.h"

#include <stdio.h>

#define REASON_MAX 200

struct rule {
    struct pattern *pattern; /* NULL: DEFAULT */
    struct string replacement;
    bool lower;
    bool upper;
};

struct principal_rules {
    struct rule rules[PRINCIPAL_RULES_MAX];
    size_t count;
};

static bool is_digit_at(struct string text, size_t at)
{
    return at < text.size && text.data[at] >= '0' && text.data[at] <= '9';
}

/* --- parsing --- */

static bool take(struct string *rest, const char *word)
{
    const size_t size = strlen(word);

    if (rest->size < size || memcmp(rest->data, word, size) != 0) {
        return false;
    }
    *rest = (struct string){rest->data + size, rest->size - size};
    return true;
}

static void take_blanks(struct string *rest)
{
    while (take(rest, " ") || take(rest, "\t") || take(rest, "\r") || take(rest, "\n")) {
    }
}

/* Takes the text up to the next slash that no backslash escapes, and that slash. Escapes stay in `part`. */
static bool take_part(struct string *rest, struct string *part)
{
    for (size_t at = 0; at < rest->size; at += rest->data[at] == '\\' ? 2 : 1) {
        if (rest->data[at] == '/') {
            *part = (struct string){rest->data, at};
            *rest = (struct string){rest->data + at + 1, rest->size - at - 1};
            return true;
        }
    }
    return false;
}

/* Kafka accepts these replacements at its start, and then fails each connection that reaches the rule. */
static const char *check_replacement(struct string text, size_t groups)
{
    for (size_t at = 0; at < text.size; at += text.data[at] == '\\' ? 2 : 1) {
        if (text.data[at] == '$' && !is_digit_at(text, at + 1)) {
            return "in the replacement, $ must be followed by a group's number or be written as \\$";
        }
        if (text.data[at] == '$' && groups == 0 && text.data[at + 1] != '0') {
            return "the replacement refers to a group, but the pattern has none";
        }
    }
    return NULL;
}

/* Returns NULL, or what is wrong, which may be in `reason`. The caller destroys rule->pattern in either case. */
static const char *take_rule(struct string *rest, struct rule *rule, char reason[REASON_MAX])
{
    struct string pattern = STRING_NULL;

    if (!take(rest, "DEFAULT")) {
        if (!take(rest, "RULE:") || !take_part(rest, &pattern) || !take_part(rest, &rule->replacement)) {
            return "expected DEFAULT or RULE:pattern/replacement/, which L or U may follow";
        }
        rule->lower = take(rest, "L");
        rule->upper = !rule->lower && take(rest, "U");
    }
    take_blanks(rest);
    if (rest->size > 0 && !take(rest, ",")) {
        return "expected a comma after the rule; a slash within a pattern or replacement is written as \\/";
    }
    if (pattern.data == NULL) {
        return NULL;
    }
    rule->pattern = pattern_create(pattern.data, pattern.size, reason, REASON_MAX);
    if (rule->pattern == NULL) {
        return reason;
    }
    if (pattern_groups(rule->pattern) > PATTERN_GROUPS_MAX) {
        snprintf(reason, REASON_MAX, "the pattern has more than %d groups", PATTERN_GROUPS_MAX);
        return reason;
    }
    return check_replacement(rule->replacement, pattern_groups(rule->pattern));
}

struct principal_rules *principal_rules_create(struct string text, char problem[PRINCIPAL_RULES_PROBLEM_MAX])
{
    struct principal_rules *rules = memory_alloc_zero(1, sizeof(*rules));
    char reason[REASON_MAX];
    const char *wrong = NULL;

    for (take_blanks(&text); text.size > 0 && wrong == NULL && rules->count < PRINCIPAL_RULES_MAX; take_blanks(&text)) {
        if (!take(&text, ",")) {
            wrong = take_rule(&text, &rules->rules[rules->count++], reason);
        }
    }
    if (wrong != NULL) {
        snprintf(problem, PRINCIPAL_RULES_PROBLEM_MAX, "rule %zu: %s", rules->count, wrong);
    } else if (rules->count == 0 || text.size > 0) {
        snprintf(problem, PRINCIPAL_RULES_PROBLEM_MAX, "expected 1 to %d rules, such as DEFAULT", PRINCIPAL_RULES_MAX);
    } else {
        return rules;
    }
    principal_rules_destroy(rules);
    return NULL;
}

void principal_rules_destroy(struct principal_rules *rules)
{
    for (size_t i = 0; rules != NULL && i < rules->count; i++) {
        pattern_destroy(rules->rules[i].pattern);
    }
    memory_free(rules);
}

/* --- mapping --- */

/* A reference takes as many digits as still name a group. One to a group that the pattern lacks is plain text. */
static void append_replacement(const struct rule *rule, struct string subject, const struct pattern_span *spans,
                               struct buffer *name)
{
    const struct string text = rule->replacement;
    const size_t groups = pattern_groups(rule->pattern);

    for (size_t at = 0; at < text.size && name->size <= PRINCIPAL_NAME_MAX; at++) {
        if (text.data[at] == '$' && (size_t)(text.data[at + 1] - '0') <= groups) {
            size_t group = 0;

            while (is_digit_at(text, at + 1) && group * 10 + (size_t)(text.data[at + 1] - '0') <= groups) {
                group = group * 10 + (size_t)(text.data[++at] - '0');
            }
            buffer_append(name, subject.data + spans[group].begin, spans[group].end - spans[group].begin);
        } else {
            at += text.data[at] == '\\' ? 1 : 0;
            buffer_append(name, &text.data[at], 1);
        }
    }
}

static size_t next_character(struct string text, size_t at)
{
    do {
        at++;
    } while (at < text.size && ((uint8_t)text.data[at] & 0xc0) == 0x80);
    return at;
}

/* Stops early once the name is too long. */
static void replace_all(const struct rule *rule, struct string subject, struct buffer *name)
{
    struct pattern_span spans[PATTERN_GROUPS_MAX + 1];
    size_t copied = 0;
    size_t from = 0;

    while (from <= subject.size && name->size <= PRINCIPAL_NAME_MAX &&
           pattern_find(rule->pattern, subject.data, subject.size, from, spans)) {
        buffer_append(name, subject.data + copied, spans[0].begin - copied);
        append_replacement(rule, subject, spans, name);
        copied = spans[0].end;
        from = spans[0].begin < copied ? copied : next_character(subject, copied);
    }
    buffer_append(name, subject.data + copied, subject.size - copied);
}

static void change_case(struct buffer *name, uint8_t from, uint8_t to)
{
    for (size_t i = 0; i < name->size; i++) {
        if (name->data[i] >= from && name->data[i] <= from + ('z' - 'a')) {
            name->data[i] = (uint8_t)(name->data[i] - from + to);
        }
    }
}

static const char *apply_rule(const struct rule *rule, struct string subject, struct buffer *name)
{
    if (rule->pattern == NULL) {
        buffer_append(name, subject.data, subject.size);
    } else {
        replace_all(rule, subject, name);
    }
    if (rule->lower || rule->upper) {
        change_case(name, rule->lower ? 'A' : 'a', rule->lower ? 'a' : 'A');
    }
    if (name->size == 0 || name->size > PRINCIPAL_NAME_MAX) {
        return "ssl.principal.mapping.rules gives an empty name or one of more than 1,024 bytes";
    }
    if (string_is((struct string){(const char *)name->data, name->size}, "ANONYMOUS")) {
        return "ssl.principal.mapping.rules gives the name ANONYMOUS, which is reserved";
    }
    return NULL;
}

const char *principal_rules_apply(const struct principal_rules *rules, struct string subject, struct buffer *name)
{
    struct string rest = subject;

    buffer_clear(name);
    /* A subject that is too long would otherwise pass by the rule that is meant for it, and reach a later one. */
    if (take(&rest, PRINCIPAL_FINGERPRINT)) {
        return "the certificate has no subject of at most 1,024 bytes for ssl.principal.mapping.rules";
    }
    for (size_t i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->rules[i];

        if (rule->pattern == NULL || pattern_matches(rule->pattern, subject.data, subject.size)) {
            return apply_rule(rule, subject, name);
        }
    }
    return "no rule of ssl.principal.mapping.rules matches the certificate's subject";
}
