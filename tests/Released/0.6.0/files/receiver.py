"""Receives webhooks, and prints each event as a line with the member is_signed, as Standard Webhooks defines that.

usage: receiver.py PORT SECRET_FILE
"""
import base64
import hmac
import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

with open(sys.argv[2]) as file:
    KEY = base64.b64decode(file.read())


class Receiver(BaseHTTPRequestHandler):
    def do_OPTIONS(self):
        self.send_response(204)
        self.end_headers()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        signed = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode() + body
        signature = "v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256")).decode()
        is_signed = signature in self.headers.get("webhook-signature", "").split()
        print(json.dumps(json.loads(body) | {"is_signed": is_signed}), flush=True)
        self.do_OPTIONS()


HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()
