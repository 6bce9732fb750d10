#!/usr/bin/env bash
# The page sql/patterns.
# Needs: psql
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data --sql "$SQL"

# The rows come before the view, for which they would be late after ten idle seconds.
run millrace topic create payments
run millrace produce payments <<'EOF'
{"card": "a", "cents": 100, "at": "2026-01-31T10:00:00"}
{"card": "a", "cents": 110, "at": "2026-01-31T10:01:00"}
{"card": "a", "cents": 120, "at": "2026-01-31T10:02:00"}
{"card": "a", "cents": 90000, "at": "2026-01-31T10:03:00"}
{"card": "b", "cents": 90000, "at": "2026-01-31T11:00:00"}
EOF
sql "CREATE STREAM payments (card text, cents int, at timestamp(3), WATERMARK FOR at AS at - INTERVAL '5 seconds');

-- Three or more small payments that test a card, and then a large one.
CREATE MATERIALIZED VIEW tested_cards AS
SELECT * FROM payments MATCH_RECOGNIZE (
    PARTITION BY card
    ORDER BY at
    MEASURES count(small.cents) AS tries, large.cents AS cents, MATCH_ROWTIME() AS at
    AFTER MATCH SKIP PAST LAST ROW
    PATTERN (small{3,} large) WITHIN INTERVAL '10' MINUTE
    DEFINE small AS cents < 200, large AS cents > 50000
);"
show millrace consume tested_cards --from-beginning --max 1
sql "SELECT * FROM tested_cards"
