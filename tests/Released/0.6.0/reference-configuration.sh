#!/usr/bin/env bash
# The name and default of each setting that is new or has changed since 0.5.0.
# Needs: python3
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS
run millrace config docs
python3 -IS -c 'import sys
header = []
for line in sys.stdin:
    cells = [cell.strip(" `") for cell in line.split("|")]
    if "Default" in cells or len(cells) == 1:
        header = cells
    elif "Default" in header:
        print(cells[1] + "=" + cells[header.index("Default")])' < "$OUTPUT" | includes defaults.txt

for value in current 0.3 0.1; do run millrace config check --set compatibility=$value; done
run millrace config docs --schema
members properties.{pipelines,sources,views,sinks,connectors,topics}:type
run millrace config docs --pipelines
