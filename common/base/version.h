/* The version of all programs; CMakeLists.txt reads it here. */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define MILLRACE_VERSION "0.9.0"

#endif
