"""mongo_command.py PORT DATABASE JSON: runs one command in MongoDB, and fails unless the reply has ok: 1."""
import json
import socket
import struct
import sys

OP_MSG = 2013


def document(members):
    body = b"".join(element(str(name).encode() + b"\0", value) for name, value in members)
    return struct.pack("<i", len(body) + 5) + body + b"\0"


def element(name, value):
    if isinstance(value, int):
        return b"\x10" + name + struct.pack("<i", value)
    if isinstance(value, str):
        text = value.encode() + b"\0"
        return b"\x02" + name + struct.pack("<i", len(text)) + text
    if isinstance(value, list):
        return b"\x04" + name + document(enumerate(value))
    if "$oid" in value:
        return b"\x07" + name + bytes.fromhex(value["$oid"])
    return b"\x03" + name + document(value.items())


port, database, command = sys.argv[1:]
request = bytes(5) + document([*json.loads(command).items(), ("$db", database)])
with socket.create_connection(("127.0.0.1", int(port))) as server, server.makefile("rb") as replies:
    server.sendall(struct.pack("<4i", len(request) + 16, 1, 0, OP_MSG) + request)
    reply = replies.read(struct.unpack("<i", replies.read(4))[0] - 4)
sys.exit(0 if b"\x01ok\0" + struct.pack("<d", 1) in reply else repr(reply))
