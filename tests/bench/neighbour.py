"""Another client, which asks little while others keep a node busy."""
import socket
import time

API_VERSIONS = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff"


def connect(port):
    stream = socket.create_connection(("127.0.0.1", port))
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return stream


def p99_ms(stream, seconds):
    """Of the waits for answers to ApiVersions; it asks, and sleeps for 2 ms."""
    waits = []
    until = time.monotonic() + seconds
    while (began := time.monotonic()) < until:
        stream.sendall(API_VERSIONS)
        size = int.from_bytes(stream.recv(4), "big")
        while size > 0:
            size -= len(stream.recv(size))
        waits.append(1000 * (time.monotonic() - began))
        time.sleep(0.002)
    return sorted(waits)[len(waits) * 99 // 100]
