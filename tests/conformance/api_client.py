"""A client of a controller's HTTP API."""
import base64
import http.client
import json
import urllib.parse

from suite import HANG_SECONDS, expect


class Api:
    def __init__(self, port, user=None, password=None, source='127.0.0.1', **headers):
        self.port = port
        self.source = source
        self.headers = headers
        if user is not None:
            self.headers['Authorization'] = 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()

    def connect(self):
        return http.client.HTTPConnection('127.0.0.1', self.port, timeout=HANG_SECONDS, source_address=(self.source, 0))

    def raw(self, method, path, body=None, headers=None):
        """The status code, the headers and the body's bytes."""
        connection = self.connect()
        try:
            connection.request(method, path, body, {**self.headers, **(headers or {})})
            response = connection.getresponse()
            return response.status, response.headers, response.read()
        finally:
            connection.close()

    def ask(self, method, path, body=None, /, **query):
        """The status code and the JSON, which must be valid UTF-8."""
        code, _, text = self.raw(method, f'/api/v1{path}?{urllib.parse.urlencode(query, doseq=True)}',
                                 None if body is None else json.dumps(body), {'Content-Type': 'application/json'})
        return code, json.loads(text.decode())

    def must(self, method, path, body=None, /, **query):
        code, result = self.ask(method, path, body, **query)
        expect(f'status of {method} {path} {query} ({str(result)[:300]})', 200, code)
        return result

    def get(self, path, /, **query):
        return self.must('GET', path, **query)

    def column(self, path, name, /, **query):
        return [row[name] for row in self.get(path, **query)['items']]

    def refuses(self, code, error, method, path, body=None, /, **query):
        got, result = self.ask(method, path, body, **query)
        expect(f'{method} {path} {query} ({str(result)[:300]})', (code, error), (got, result.get('error')))
        return result['message']

    def read_all(self, topic, **query):
        """The messages of all pages."""
        page = self.get(f'/topics/{topic}/messages', **query)
        messages = page['items']
        while page['stopped'] in ('limit', 'time'):
            page = self.get(f'/topics/{topic}/messages', **query, cursor=page['cursor'])
            messages += page['items']
        return messages


def content(data):
    """The bytes of a key or value."""
    if data is None:
        return None
    return base64.b64decode(data['data']) if data['encoding'] == 'base64' else data['data'].encode()
