"""A TLS client on Python's ssl module. See clients.js for its arguments and its output."""

import socket
import ssl
import sys


def ask(address, authority, certificate, name, version):
    host, port = address.split(":")
    context = ssl.create_default_context(cafile=authority)
    if certificate:
        context.load_cert_chain(certificate + ".crt", certificate + ".key")
    if version == "1.1":
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    with socket.create_connection((host, int(port)), timeout=60) as plain:
        with context.wrap_socket(plain, server_hostname=name) as connection:
            connection.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            answer = b""
            while chunk := connection.recv(65536):
                answer += chunk
            if not answer:
                raise ConnectionError("no answer")
            return answer


address, authority, *cases = sys.argv[1:]
for case in cases:
    what, *fields = case.split(",")
    try:
        print(what, "answered", ask(address, authority, *fields), flush=True)
    except OSError as refused:
        print(what, "refused", refused, flush=True)
