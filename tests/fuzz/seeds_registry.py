"""Seeds of fuzz_registry: two schemas with a reference, and then a few requests of each kind."""
from collections.abc import Iterator

START = (r'POST /subjects/a%2Fb/versions {"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}"}',
         r'POST /subjects/c/versions?normalize=true {"schema":"[\"F\"]","metadata":{"properties":{"k":"v"}},'
         r'"references":[{"name":"F","subject":"a/b","version":-1}]}')
REQUESTS = (
    ('GET /schemas/ids/2?format=resolved', 'GET /schemas/ids/1/versions', 'GET /subjects/c/metadata?key=k&value=v'),
    ('GET /subjects?subjectPrefix=a&offset=0&limit=1', 'GET /subjects/a%2Fb/versions/1/referencedby'),
    ('DELETE /subjects/c/versions/1', START[1], 'DELETE /subjects/c', 'DELETE /subjects/c?permanent=true'),
    ('PUT /config/c {"compatibility":"FULL_TRANSITIVE","normalize":true}', r'POST /subjects/c {"schema":"\"int\""}',
     r'POST /compatibility/subjects/c/versions?verbose=true {"schema":"\"int\""}', 'DELETE /config/c'),
    ('PUT /mode?force=true {"mode":"IMPORT"}',
     'POST /subjects/d/versions {"schemaType":"JSON","schema":"{}","id":9,"version":4,"ruleSet":{"domainRules":[{}]}}',
     'DELETE /mode', 'POST /subjects/d/versions {"schemaType":"JSON","schema":"true"}'),
)


def inputs() -> Iterator[bytes]:
    for requests in REQUESTS:
        yield '\n'.join(START + requests).encode()
