#!/usr/bin/env python3
"""Runs a command with an S3 bucket on loopback that answers each request after $DELAY_MS, 30 by default.

    tests/bench/bucket.py COMMAND...

It needs minio and openssl on the path. The command gets these variables:

    BUCKET_SETTINGS  a file with the lines for pgbackrest.conf
    BUCKET_REQUESTS  a file with a line for each request: method or LIST, bytes written, bytes read, path.
                     Empty it to count anew.
"""

import http.client
import http.server
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time

HOST, KEY, SECRET = "127.0.0.1", "bench", "only-on-loopback"
DELAY = float(os.environ.get("DELAY_MS", 30)) / 1000


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.store = http.client.HTTPConnection(HOST, self.server.store_port)
        try:
            super().handle()
        except OSError:
            pass  # The client was killed.
        finally:
            self.store.close()

    def relay(self):
        written = self.rfile.read(int(self.headers.get("content-length", 0)))
        time.sleep(DELAY)
        self.store.request(self.command, self.path, written, dict(self.headers))
        answer = self.store.getresponse()
        read = answer.read()
        with open(self.server.requests, "a") as requests:
            method = "LIST" if "list-type=" in self.path else self.command
            requests.write(f"{method} {len(written)} {len(read)} {self.path}\n")
        self.send_response_only(answer.status)
        for name, value in answer.getheaders():
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("content-length", answer.getheader("content-length", str(len(read))))
        self.end_headers()
        self.wfile.write(read)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


def serve(root, store_port):
    """Starts the relay, and returns its port."""
    subprocess.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bucket -keyout key -out crt".split(),
        cwd=root, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(root / "crt", root / "key")
    server = Server((HOST, 0), Relay)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.store_port, server.requests = store_port, root / "requests"
    server.requests.touch()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port


def is_ready(port):
    probe = http.client.HTTPConnection(HOST, port)
    try:
        probe.request("GET", "/minio/health/cluster")
        return probe.getresponse().status == 200
    except OSError:
        return False


def main(root):
    files, settings = root / "buckets/backups", root / "settings"
    files.mkdir(parents=True)
    with socket.create_server((HOST, 0)) as free:
        port = free.getsockname()[1]
    options = {
        "type": "s3", "path": "/bench", "s3-bucket": files.name, "s3-region": "us-east-1", "s3-uri-style": "path",
        "s3-endpoint": HOST, "storage-port": serve(root, port), "storage-verify-tls": "n",
        "s3-key": KEY, "s3-key-secret": SECRET,
    }
    settings.write_text("".join(f"repo1-{name}={value}\n" for name, value in options.items()))
    store = subprocess.Popen(
        ["minio", "server", "--quiet", "--certs-dir", root / "certs", "--address", f"{HOST}:{port}", files.parent],
        env={"PATH": os.environ["PATH"], "HOME": root, "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET,
             "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"},
        stdout=subprocess.DEVNULL)
    try:
        while not is_ready(port):
            if store.poll() is not None:
                return "minio has not started"
            time.sleep(0.05)
        given = {"BUCKET_SETTINGS": settings, "BUCKET_REQUESTS": root / "requests"}
        return subprocess.call(sys.argv[1:], env={**os.environ, **given})
    finally:
        store.kill()
        store.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        sys.exit(main(pathlib.Path(directory)) if sys.argv[1:] else __doc__)
