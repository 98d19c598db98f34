/* Client properties as the command line gives them: -X KEY=VALUE, and -X @FILE for a properties file like those of
 * Kafka's programs. In the order of the options; what comes later counts. */
#ifndef CLI_PROPERTY_OPTIONS_H
#define CLI_PROPERTY_OPTIONS_H

#include "cli/text/command.h"
#include "common/client/properties.h"

/* Appends a text file to `text`, and stops soon after PROPERTIES_FILE_MAX bytes; the caller reports that size. Returns
 * 0 or an errno for text_file_error. */
int property_file_read(const char *path, struct buffer *text);

/* Adds the properties of a file. False after an error line, in which `label` precedes the path. */
MUST_USE bool property_options_add_file(struct property_options *given, const char *label, const char *path);
/* False after an error line: no KEY=VALUE, or a file that cannot be read. For property_options_deinit in any case. */
MUST_USE bool property_options_read(const struct arguments *arguments, struct property_options *given);
/* Prints a warning if the file at `path`, which holds `text`, has a password and others can read it. */
void property_file_check_mode(const char *path, struct string text);

#endif
