#!/usr/bin/env bash
# The plain commands on a server without the setting compatibility.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

source "$OWN_FILES/plain-commands.bash"
