/* See jaas_file.h. */
#include "common/sasl/jaas_file.h"

#include "common/base/buffer.h"
#include "common/sasl/jaas_tokens.h"

struct file_reader {
    struct jaas_tokens tokens;
    struct jaas_token token; /* the next one */
    struct buffer text;      /* of the current section */
    int text_line;           /* the line of the file that the end of `text` stands for */
    struct jaas_file *file;
};

static void advance(struct file_reader *reader)
{
    reader->token = jaas_token_next(&reader->tokens);
}

static bool fail(struct file_reader *reader, const char *why)
{
    reader->file->why = reader->token.kind == JAAS_UNTERMINATED ? "a quoted string does not end on its line" : why;
    reader->file->line = reader->token.line;
    return false;
}

/* If `fits`, copies the next token to the section's text. Otherwise fails with `why`. */
static bool copy_if(struct file_reader *reader, bool fits, const char *why)
{
    if (!fits) {
        return fail(reader, why);
    }
    for (; reader->text_line < reader->token.line; reader->text_line++) {
        buffer_append(&reader->text, "\n", 1);
    }
    buffer_append(&reader->text, reader->token.text.data, reader->token.text.size);
    buffer_append(&reader->text, " ", 1);
    advance(reader);
    return true;
}

static bool copy_text(struct file_reader *reader, const char *why)
{
    return copy_if(reader, jaas_token_is_text(reader->token), why);
}

static bool read_module(struct file_reader *reader)
{
    static const char option[] = "expected NAME=\"VALUE\", or the semicolon that ends the login module";
    bool ok = copy_text(reader, "expected a login module, or the } that ends the section") &&
              copy_text(reader, "expected \"required\" after the login module");

    while (ok && !jaas_token_is_mark(reader->token, ';')) {
        ok = copy_text(reader, option) && copy_if(reader, jaas_token_is_mark(reader->token, '='), option) &&
             copy_text(reader, option);
    }
    return ok && copy_if(reader, true, NULL);
}

static bool read_name(struct file_reader *reader, struct arena *arena, struct jaas_section *section)
{
    const struct jaas_file *file = reader->file;

    if (!jaas_token_is_text(reader->token)) {
        return fail(reader, "expected the name of a section, such as KafkaServer");
    }
    *section = (struct jaas_section){.name = jaas_token_value(reader->token, arena), .line = reader->token.line};
    for (size_t i = 0; i < file->count; i++) {
        if (string_equal(file->sections[i].name, section->name)) {
            return fail(reader, "an earlier section has the same name");
        }
    }
    if (file->count == JAAS_SECTIONS_MAX) {
        return fail(reader, "the file has more than 256 sections");
    }
    advance(reader);
    return jaas_token_is_mark(reader->token, '{') ||
           fail(reader, "expected { after the name of a section; a comment begins with //");
}

static bool read_section(struct file_reader *reader, struct arena *arena)
{
    struct jaas_section section;

    if (!read_name(reader, arena, &section)) {
        return false;
    }
    buffer_clear(&reader->text);
    reader->text_line = section.line;
    for (advance(reader); !jaas_token_is_mark(reader->token, '}');) {
        if (!read_module(reader)) {
            return false;
        }
    }
    do {
        advance(reader);
    } while (jaas_token_is_mark(reader->token, ';'));
    const struct bytes text = buffer_bytes(&reader->text);

    section.text = arena_copy_string(arena, (struct string){(const char *)text.data, text.size});
    reader->file->sections[reader->file->count++] = section;
    return true;
}

enum status jaas_file_read(struct string text, struct arena *arena, struct jaas_file *file)
{
    struct file_reader reader = {.tokens = {.rest = text, .file = true}, .file = file};
    bool ok = true;

    *file = (struct jaas_file){.sections = arena_need(arena, JAAS_SECTIONS_MAX, sizeof(*file->sections))};
    for (advance(&reader); ok && reader.token.kind != JAAS_END;) {
        ok = read_section(&reader, arena);
    }
    buffer_deinit(&reader.text);
    return ok ? STATUS_OK : STATUS_INVALID;
}
