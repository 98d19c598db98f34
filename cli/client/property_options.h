/* Client properties as the command line gives them: -X KEY=VALUE, and -X @FILE for a properties file like those of
 * Kafka's programs. In the order of the options; what comes later counts. */
#ifndef CLI_PROPERTY_OPTIONS_H
#define CLI_PROPERTY_OPTIONS_H

#include "cli/text/command.h"
#include "common/client/properties.h"

/* Appends a text file to `text`, and stops soon after PROPERTIES_FILE_MAX bytes; the caller reports that size. Returns
 * 0 or an errno for text_file_error. */
int property_file_read(const char *path, struct buffer *text);

/* This process's variables and files. */
struct placeholder_sources property_sources(void);

/* Adds the properties of the file at `path`, which holds `text`, and leaves their placeholders. Warns if others can
 * read a password there. False after an error line, in which `label` precedes the path. */
MUST_USE bool property_options_add_contents(struct property_options *given, const char *label, const char *path,
                                            struct bytes text);
/* The same, reading the file. */
MUST_USE bool property_options_add_file(struct property_options *given, const char *label, const char *path);
/* Fills in the placeholders. False after an error line for each that fails, unless `stronger`, which may be NULL, sets
 * the same property. */
MUST_USE bool property_options_resolve(struct property_options *given, const struct property_options *stronger);
/* False after an error line: no KEY=VALUE, a file that cannot be read, or a placeholder that cannot be filled in. For
 * property_options_deinit in any case. */
MUST_USE bool property_options_read(const struct arguments *arguments, struct property_options *given);
/* Prints a warning if the property is a password that stands in the file at `path`, and others can read that. Returns
 * whether it is such a password. */
bool property_file_check_mode(const char *path, const char *name, const char *value);

#endif
