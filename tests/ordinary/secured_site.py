"""A site with TLS and SCRAM on every listener."""
import os
import pathlib
import socket
import ssl

from issuer import openssl
from sites import Site
from suite import HANG_SECONDS

NEW_CERTIFICATE = ('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes')


class SecuredSite(Site):
    """Its commands run as the members' user until `log_in_as`."""

    def __init__(self, suite, store, password):
        super().__init__(suite, f'secured{len(suite.clusters)}', store)
        self.authority, self.authority_key = (os.path.join(self.directory, name) for name in ('ca.pem', 'ca.key'))
        openssl(*NEW_CERTIFICATE, '-keyout', self.authority_key, '-out', self.authority, '-subj', '/CN=authority',
                '-days', '3650', '-addext', 'keyUsage=keyCertSign')
        for server in self.servers:
            server.settings |= {'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
                                'ssl.keystore.location': f'{server.directory}.pem',
                                'ssl.truststore.location': self.authority}
            self.issue(server)
        self.set_passwords(password, '')
        self.log_in_as('member', password)

    def issue(self, server):
        """Replaces the server's key and certificate, and returns the certificate in DER."""
        new = pathlib.Path(self.directory, 'new.pem')
        certificate = openssl(*NEW_CERTIFICATE, '-keyout', new, '-subj', f'/CN={server.name}', '-days', '730',
                              '-addext', 'subjectAltName=IP:127.0.0.1', '-CA', self.authority,
                              '-CAkey', self.authority_key, '-addext', 'basicConstraints=CA:FALSE').decode()
        new.write_text(new.read_text() + certificate)
        new.replace(server.settings['ssl.keystore.location'])
        return ssl.PEM_cert_to_DER_cert(certificate)

    def presented_certificate(self, server):
        context = ssl.create_default_context(cafile=self.authority)
        with context.wrap_socket(socket.create_connection(('127.0.0.1', server.port), HANG_SECONDS),
                                 server_hostname='127.0.0.1') as connection:
            return connection.getpeercert(binary_form=True)

    def set_passwords(self, password, alternate):
        """Takes effect at each server's next start."""
        for server in self.servers:
            server.settings['sasl.member.alternate.password'] = alternate
            server.settings['sasl.jaas.config'] = ('org.apache.kafka.common.security.scram.ScramLoginModule required '
                                                   f'username="member" password="{password}";')

    def log_in_as(self, user, password):
        self.security = {'security.protocol': 'SASL_SSL', 'ssl.ca.location': self.authority,
                         'sasl.mechanism': 'SCRAM-SHA-512', 'sasl.username': user, 'sasl.password': password}
