/* See password.h. */
#include "cli/client/password.h"

#include "cli/text/text_file.h"
#include "common/base/encoding.h"

#include <errno.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

/* The line without its end; false if it is too long, or if there is none. */
static bool read_line(FILE *file, char password[PASSWORD_MAX])
{
    size_t size;

    if (fgets(password, PASSWORD_MAX, file) == NULL) {
        password[0] = '\0';
        return feof(file) != 0;
    }
    size = strlen(password);
    if (size == PASSWORD_MAX - 1 && password[size - 1] != '\n') {
        return false;
    }
    while (size > 0 && (password[size - 1] == '\n' || password[size - 1] == '\r')) {
        password[--size] = '\0';
    }
    return true;
}

int password_from_file(FILE *file, char password[PASSWORD_MAX])
{
    uint8_t line[PASSWORD_MAX + sizeof(UTF8_MARK)] = {};
    struct bytes text = bytes_of(line, 0);
    int error = 0;
    int next;

    while (text.size < sizeof(line) && (next = getc(file)) != EOF && next != '\n') {
        line[text.size++] = (uint8_t)next;
    }
    if (ferror(file) != 0) {
        error = errno;
    } else if (!text_skip_mark(&text)) {
        error = EILSEQ;
    } else if (text.size > PASSWORD_MAX - 2) {
        error = EFBIG;
    } else if (!utf8_valid(text) || memchr(text.data, '\0', text.size) != NULL) {
        error = EINVAL; /* a zero byte, as in UTF-16 without a mark, would cut the password short */
    }
    while (text.size > 0 && text.data[text.size - 1] == '\r') {
        text.size--;
    }
    snprintf(password, PASSWORD_MAX, "%.*s", error == 0 ? (int)text.size : 0, (const char *)text.data);
    explicit_bzero(line, sizeof(line));
    return error;
}

static bool read_file(const char *path, char password[PASSWORD_MAX])
{
    const bool from_input = strcmp(path, "-") == 0;
    FILE *file = from_input ? stdin : fopen(path, "re");
    const char *name = from_input ? "standard input" : path;

    if (file == NULL) {
        cli_error("cannot read %s: %s", path, strerror(errno));
        return false;
    }
    const int error = password_from_file(file, password);

    if (error == EFBIG) {
        cli_error("%s: cannot read a password of at most %d bytes from the first line", name, PASSWORD_MAX - 2);
    } else if (error == EINVAL) {
        cli_error("cannot read %s: the password is not UTF-8 text; save it as UTF-8", name);
    } else if (error != 0) {
        cli_error("cannot read %s: %s", name, text_file_error(error));
    } else if (password[0] != '\0' && strchr(" \t", password[strlen(password) - 1]) != NULL) {
        cli_note("warning: the password ends with a blank, which counts as part of it");
    }
    if (!from_input) {
        fclose(file);
    }
    return error == 0;
}

static bool type_once(const char *question, const char *whose, char password[PASSWORD_MAX])
{
    struct termios before;
    struct termios silent;
    bool done;

    cli_question(question, whose);
    if (tcgetattr(STDIN_FILENO, &before) != 0) {
        return false;
    }
    silent = before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    done = read_line(stdin, password);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    fputc('\n', stderr);
    return done;
}

static bool type_twice(const char *whose, char password[PASSWORD_MAX])
{
    char again[PASSWORD_MAX];
    bool same;

    if (!type_once("Password for %s: ", whose, password) || !type_once("Repeat the password for %s: ", whose, again)) {
        cli_error("no password was read");
        return false;
    }
    same = strcmp(password, again) == 0;
    explicit_bzero(again, sizeof(again));
    if (!same) {
        cli_error("the passwords do not match; nothing was changed");
    }
    return same;
}

bool password_read(const struct cli *cli, const char *whose, char password[PASSWORD_MAX])
{
    const char *path = arguments_value(&cli->arguments, "password-file");
    bool done;

    if (path == NULL && isatty(STDIN_FILENO) && isatty(STDERR_FILENO)) {
        done = type_twice(whose, password);
    } else {
        done = read_file(path != NULL ? path : "-", password);
    }
    if (done && password[0] == '\0') {
        cli_error("the password for %s is empty", whose);
        return false;
    }
    return done;
}
