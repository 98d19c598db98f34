/* Assertions about a format's schema_rules. JSON is written with single quotes. A schema's references precede it, each
 * as NAME=TEXT and followed by a newline. */
#ifndef UNIT_AVRO_RULES_CHECK_H
#define UNIT_AVRO_RULES_CHECK_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/schema/rules.h"

/* Defined by the test. */
extern const struct schema_rules *const RULES;

enum direction { BACKWARD, FORWARD, LENIENT /* and backward */ };

/* The strict parser refuses it with a problem that contains `part`. The other accepts it if it is `tolerated`. */
void check_invalid(const char *schema, const char *part, bool tolerated);
void check_form(const char *schema, enum schema_form form, const char *expected);
/* `first` is NULL if the identities are equal. */
void check_differences(const char *requested, const char *registered, size_t count, const char *first);
/* `expected` is NULL if there is no finding. Otherwise it is a part of the findings, each written as "TYPE: text", or
 * of the problem. It begins with "warning " exactly if the schemas are compatible. */
void check_change(enum direction direction, const char *old, const char *new, const char *expected);

#endif
