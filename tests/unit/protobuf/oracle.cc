// See oracle.h.
extern "C" {
#include "tests/unit/protobuf/oracle.h"

#include "common/base/assert.h"
}

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>

namespace gpb = google::protobuf;

struct oracle {
    gpb::DescriptorPool pool;
    gpb::DynamicMessageFactory factory;
    std::unique_ptr<gpb::Message> message;
};

static bool replace(buffer *out, const std::string &text)
{
    buffer_clear(out);
    buffer_append(out, text.data(), text.size());
    return true;
}

static bool serialize(const gpb::Message &message, buffer *out)
{
    std::string payload;

    {
        gpb::io::StringOutputStream stream(&payload);
        gpb::io::CodedOutputStream coded(&stream);

        coded.SetSerializationDeterministic(true);
        if (!message.SerializeToCodedStream(&coded)) {
            return false;
        }
    }
    return replace(out, payload);
}

oracle *oracle_create(const char *text)
{
    gpb::io::ArrayInputStream input(text, static_cast<int>(strlen(text)));
    gpb::io::Tokenizer tokens(&input, nullptr);
    gpb::FileDescriptorProto proto;
    auto *created = new oracle;
    const bool parsed = gpb::compiler::Parser().Parse(&tokens, &proto);

    proto.set_name("test.proto");
    const gpb::FileDescriptor *file = created->pool.BuildFile(proto);

    ASSERT(parsed && file != nullptr);
    created->message.reset(created->factory.GetPrototype(file->message_type(0))->New());
    return created;
}

void oracle_destroy(oracle *oracle)
{
    delete oracle;
}

bool oracle_normalize(oracle *oracle, bytes payload, buffer *out)
{
    return oracle->message->ParseFromArray(payload.data, static_cast<int>(payload.size)) &&
           serialize(*oracle->message, out);
}

bool oracle_encode(oracle *oracle, bytes json, buffer *out)
{
    oracle->message->Clear(); // newer versions merge
    return gpb::util::JsonStringToMessage(std::string(json.data, json.data + json.size), oracle->message.get()).ok() &&
           serialize(*oracle->message, out);
}

bool oracle_decode(oracle *oracle, bytes payload, buffer *out)
{
    std::string json;

    return oracle->message->ParseFromArray(payload.data, static_cast<int>(payload.size)) &&
           gpb::util::MessageToJsonString(*oracle->message, &json).ok() && replace(out, json);
}
