#!/usr/bin/env bash
# The page start/from-ksqldb.
# Needs: psql python3
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data --sql "$SQL"

# After ten idle seconds the watermark follows the clock, and the page's rating of 1970 is late. A slow machine
# can take that long between two statements, so the INSERT comes before the query here.
sql "CREATE STREAM ratings (movie INT KEY, stars DOUBLE, at BIGINT)
    WITH (KAFKA_TOPIC = 'ratings', VALUE_FORMAT = 'JSON', PARTITIONS = 1, TIMESTAMP = 'at');
INSERT INTO ratings VALUES (7, 4.5, 1000);
CREATE TABLE hourly AS SELECT movie, COUNT(*) AS votes, LATEST_BY_OFFSET(stars) AS latest
    FROM ratings WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY movie EMIT CHANGES;
FLUSH;
SELECT movie, WINDOWSTART, votes, latest FROM hourly WHERE movie = 7;"
run millrace consume ratings --from-beginning --max 1 -o json
members key value
run millrace consume HOURLY --from-beginning --max 1 -o json
members key value
