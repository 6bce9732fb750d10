"""Prints the TCP ports on which a process listens.

usage: ports.py PROCESS_ID
"""
import glob
import os
import sys

LISTENING = "0A"

process = f"/proc/{sys.argv[1]}"
open_files = {os.path.basename(os.path.realpath(link)) for link in glob.glob(f"{process}/fd/*")}
for table in glob.glob(f"{process}/net/tcp*"):
    with open(table) as lines:
        for fields in map(str.split, lines):
            if fields[3] == LISTENING and f"socket:[{fields[9]}]" in open_files:
                print(int(fields[1].rpartition(":")[2], 16))
