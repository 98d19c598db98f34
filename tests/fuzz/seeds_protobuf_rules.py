"""Seeds of fuzz_protobuf_rules: pairs of schemas with each kind of declaration, and descriptors with an option."""
import struct
from collections.abc import Iterator

from seeds_protobuf import descriptor, field

REFERENCE = (b'message R { optional R r = 1; repeated sint32 n = 2; map<string, float> m = 3; }'
             b'extend .google.protobuf.FileOptions { optional R o = 15; }')
SCHEMAS = (
    b'import "r"; option (o) = { r < n: [1, -2] > m { key: "a" value: 1.5 } }; option (o).r.n = 3; message M {}',
    b'message M { required bytes a = 1 [default = "\\1"]; oneof o { group G = 2 {} E e = 3; } enum E { A = 1; } }',
    b'message M { extensions 1 to max; extend M { repeated group G = 2 {} optional float f = 3 [default = inf]; } }',
    b'syntax = "proto3"; message M { message N {} map<int32, N> a = 1; optional bool b = 2; reserved 4 to 6, "x"; }',
    b'syntax = "proto3"; message M { repeated .M.AEntry a = 1; message AEntry { bool key = 1; M value = 2; } }',
    b'package p; import public "r"; service S { rpc F (stream R) returns (R) { option deprecated = true; } }',
    b'import "confluent/meta.proto";'
    b'message M { optional bytes a = 1 [(confluent.field_meta).params = { key: "scale", value: "2" }]; }')
OPTION = field(3, b'r') + field(8, field(15, field(1, field(2, b'\1\2')) + field(3, field(1, b'a'))))


def files(*texts: bytes) -> bytes:
    return b''.join(struct.pack('>H', len(text)) + text for text in (REFERENCE, *texts))


def inputs() -> Iterator[bytes]:
    for number, schema in enumerate(SCHEMAS):
        yield b'\0' + files(schema, schema)
        yield b'\0' + files(schema, SCHEMAS[number - 1])
    for kind in range(1, 19):
        yield b'\6' + files(descriptor(kind, kind % 3 + 1) + OPTION, descriptor(19 - kind, 1))
