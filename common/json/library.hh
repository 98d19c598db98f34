// Includes RapidJSON and the C headers for the C++ files of this folder. See docs/decisions/0020-json-by-rapidjson.md.
#ifndef JSON_LIBRARY_HH
#define JSON_LIBRARY_HH

extern "C" {
#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/encoding.h"
#include "common/json/json.h"
}

// A null pointer, whether RapidJSON writes RAPIDJSON_NEW(Type()), as 1.1.0 does, or RAPIDJSON_NEW(Type)().
struct NoAllocator {
    template <typename Type> operator Type *() const { return nullptr; }
    decltype(nullptr) operator()() const { return nullptr; }
};

// Every reader and writer is given its allocator, so the programs need no C++ runtime for JSON.
#define RAPIDJSON_ASSERT(condition) ASSERT(condition)
#define RAPIDJSON_NEW(type) NoAllocator()
#define RAPIDJSON_DELETE(pointer) ASSERT((pointer) == nullptr)

#include <rapidjson/reader.h>
#include <rapidjson/writer.h>

#endif
