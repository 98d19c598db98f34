/* ssl.principal.mapping.rules: from a certificate's subject to the name of its principal. Pure.
 *
 *     RULE:^CN=(.*?),OU=Services$/$1/L,RULE:^CN=(.*?),O=(.*?)$/$1@$2/,DEFAULT
 *
 * The first rule whose pattern matches the whole subject decides. As in Kafka, every match that a search from left to
 * right finds is then replaced, and L or U changes the case. DEFAULT keeps any subject. See docs/tls.md. */
#ifndef TLS_PRINCIPAL_RULES_H
#define TLS_PRINCIPAL_RULES_H

#include "common/base/buffer.h"
#include "common/base/bytes.h"

/* The longest name of a certificate's owner, before and after mapping. */
#define PRINCIPAL_NAME_MAX 1024
/* How the name of a certificate begins that has no usable subject (principal.h). */
#define PRINCIPAL_FINGERPRINT "fingerprint="
#define PRINCIPAL_RULES_MAX 100
#define PRINCIPAL_RULES_PROBLEM_MAX 256

struct principal_rules;

/* Borrows `text`. NULL if it has an invalid rule, no rule or too many; `problem` then says which and why. */
struct principal_rules *principal_rules_create(struct string text, char problem[PRINCIPAL_RULES_PROBLEM_MAX]);
void principal_rules_destroy(struct principal_rules *rules); /* NULL is allowed */
/* Replaces the contents of `name` by the name for `subject`, which comes from tls_principal_of. Returns NULL, or the
 * reason to refuse the certificate as a static text. A name is never empty or ANONYMOUS. On any thread. */
const char *principal_rules_apply(const struct principal_rules *rules, struct string subject, struct buffer *name);

#endif
