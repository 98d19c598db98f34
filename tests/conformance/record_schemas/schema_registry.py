"""The part of Confluent's registry API that serializers and `millrace` use, in memory. It judges no schema."""
import hashlib
import http.server
import json
import threading
import urllib.parse
import uuid

IDENTITY = ('schema', 'schemaType', 'references')
LOOKUPS = (('id',), ('guid',), ('subject',), ('subject', 'version'), ('subject', 'guid'))


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, found):
        body = json.dumps(found or {'error_code': 40401, 'message': 'not found'}).encode()
        self.send_response(200 if found else 404)
        self.send_header('Content-Type', 'application/vnd.schemaregistry.v1+json')
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def words(self):
        return [urllib.parse.unquote(word) for word in self.path.split('?')[0].strip('/').split('/')]

    def do_GET(self):
        match self.words():
            case ['schemas', 'ids', number]:
                self.respond(self.server.find(id=int(number)))
            case ['schemas', 'guids', guid]:
                self.respond(self.server.find(guid=guid))
            case ['subjects', subject, 'versions', 'latest' | '-1']:
                self.respond(self.server.find(subject=subject))
            case ['subjects', subject, 'versions', version]:
                self.respond(self.server.find(subject=subject, version=int(version)))
            case _:
                self.respond(None)

    def do_POST(self):
        """Both registers a schema and looks it up."""
        request = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        self.respond(self.server.register(self.words()[1], request))

    def log_message(self, *_):
        pass


class Registry(http.server.HTTPServer):
    def __init__(self):
        super().__init__(('127.0.0.1', 0), Handler)
        self.url = f'http://127.0.0.1:{self.server_port}'
        self.versions = []
        self.newest = {}  # by the values of each of LOOKUPS
        self.exported = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def find(self, **wanted):
        return self.newest.get(frozenset(wanted.items()))

    def register(self, subject, request):
        # Confluent's registry leaves out the type AVRO and an empty list of references.
        schema = {name: request[name] for name in IDENTITY if request.get(name) not in (None, [], 'AVRO')}
        guid = str(uuid.UUID(bytes=hashlib.sha256(json.dumps(schema).encode()).digest()[:16]))
        if known := self.find(subject=subject, guid=guid):
            return known
        number = (self.find(guid=guid) or {'id': len(self.versions) + 1})['id']
        version = (self.find(subject=subject) or {'version': 0})['version'] + 1
        row = {'subject': subject, 'version': version, 'id': number, 'guid': guid, **schema}
        self.versions.append(row)
        self.newest.update({frozenset((name, row[name]) for name in names): row for names in LOOKUPS})
        return row

    def new_records(self):
        """The records of the topic _schemas for what was registered since the last call."""
        rows, self.exported = self.versions[self.exported:], len(self.versions)
        return [{'key': {'keytype': 'SCHEMA', 'subject': row['subject'], 'version': row['version'], 'magic': 1},
                 'value': {**row, 'deleted': False}} for row in rows]

    def stop(self):
        self.shutdown()
        self.server_close()
