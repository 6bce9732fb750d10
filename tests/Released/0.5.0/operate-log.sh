#!/usr/bin/env bash
# The page operate/log.
# Needs: tar gzip python3
source "$(dirname "$0")/files/common.bash"

flip_bit() {
  python3 -c 'import pathlib, sys
file = pathlib.Path(sys.argv[1])
content = bytearray(file.read_bytes())
content[int(sys.argv[2])] ^= 1
file.write_bytes(content)' "$@"
}

unpack_kafka_data
run millrace log verify data
flip_bit data/rolled-0/00000000000000000000.index 12
flip_bit data/rolled-0/00000000000000000000.log 4009
flip_bit data/transactions-rolled-0/00000000000000000031.txnindex 8
echo 'not a log' > notes.txt

run millrace log verify notes.txt
run millrace log verify data
run millrace log verify data -o json
members --in findings --where severity=error check file position first_offset last_offset {problem,advice}:type | sort
members summary.{partitions,segments,batches,records,errors,warnings:type,notes:type}
run millrace log verify data/rolled-0 -o yaml
grep -oE '^(findings|summary):|check: index-order' "$OUTPUT" | sort

run millrace log dump data/transactions-0/00000000000000000000.log --records --from 14 --to 15
grep -oE '\b(baseOffset|lastOffset|producerId|isControl|crc|isvalid|offset|key|value|control): [^ ]+' "$OUTPUT" |
  paste -sd ' '
run millrace log dump data/transactions-rolled-0/00000000000000000000.txnindex
grep -oE '\b(producerId|firstOffset|lastOffset|lastStableOffset): [^ ]+' "$OUTPUT" | paste -sd ' '
run millrace log dump data/transactions-0/00000000000000000000.log --records --from 14 --to 14 -o json
members files.0.file files.0.entries.0.kind files.0.entries.1.{kind,offset,timestamp,key,value}
