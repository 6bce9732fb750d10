#!/usr/bin/env bash
# The plain commands with compatibility=current, for the server and for the commands.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

export MILLRACE_COMPATIBILITY=current
source "$OWN_FILES/plain-commands.bash" --set compatibility=current
