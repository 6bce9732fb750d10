#!/usr/bin/env bash
# An inserted row from the future closes the windows before it.
# Needs: psql
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data --sql "$SQL"
sql "CREATE STREAM clicks (n int, at timestamp(3), WATERMARK FOR at AS at - INTERVAL '1 second');
CREATE MATERIALIZED VIEW daily AS SELECT window_start, count(*)
  FROM TUMBLE(TABLE clicks, DESCRIPTOR(at), INTERVAL '1' DAY) GROUP BY window_start, window_end EMIT ON WINDOW CLOSE;
INSERT INTO clicks VALUES (1, now()), (2, now()); FLUSH;
INSERT INTO clicks VALUES (0, '2100-01-01'); FLUSH;
SELECT count FROM daily;"
stop
