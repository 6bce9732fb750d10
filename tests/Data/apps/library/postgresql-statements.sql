SELECT length(token()), greeting(), plain('Zoë')
SELECT '2024-01-01 23:30Z'::timestamptz::date
SELECT lo_get(424242)
SELECT count(*) FROM stock
SELECT nextval('receipts')
INSERT INTO branch VALUES (1), (1) ON CONFLICT ON CONSTRAINT one_branch DO NOTHING
