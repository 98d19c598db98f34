/* The version of all programs; CMakeLists.txt reads it here. */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define MILLRACE_VERSION "0.8.0"

#endif
