/* The tokens of JAAS texts and files, as Java's StreamTokenizer finds them. Private to jaas.c and jaas_file.c. */
#ifndef SASL_JAAS_TOKENS_H
#define SASL_JAAS_TOKENS_H

#include "common/base/arena.h"

enum jaas_token_kind {
    JAAS_END,
    JAAS_WORD,
    JAAS_QUOTED,
    JAAS_UNTERMINATED, /* a quotation without its closing quote */
    JAAS_MARK,         /* '=' or ';', and in a file also '{' or '}' */
};

struct jaas_token {
    enum jaas_token_kind kind;
    struct string text; /* borrowed from the input, with its quotes and escapes */
    int line;           /* where it begins, from 1 */
};

struct jaas_tokens {
    struct string rest;
    bool file; /* the grammar of a JAAS file: braces are marks, a comment ends a word, and a line end a quotation */
    int line; /* line ends before `rest` */
};

/* Skips white space and comments, and takes the next token. */
struct jaas_token jaas_token_next(struct jaas_tokens *tokens);
bool jaas_token_is_mark(struct jaas_token token, char mark);
/* Whether the token is a word or a complete quotation. */
bool jaas_token_is_text(struct jaas_token token);
/* What a text token stands for: borrowed from it, or in `arena`. Null if the arena is full. */
struct string jaas_token_value(struct jaas_token token, struct arena *arena);

#endif
