CREATE TABLE kinds (id serial PRIMARY KEY, changed timestamp(6) NOT NULL, flag boolean, one bit(1), small smallint,
  big bigint, single real, twice double precision, price numeric(10,2), whole2 numeric(2,0), whole4 numeric(4,0),
  whole9 numeric(9,0), whole18 numeric(18,0), wide numeric(30,4), fixed char(3), words text, doc jsonb, tag uuid,
  page xml, raw bytea, day date, clock time(3), instant timestamptz(6));
INSERT INTO kinds VALUES (1, '2024-07-01 12:30:45.123456', true, B'1', -32768, 9223372036854775807, 1.1, 0.1, -12.30,
  -99, 9999, 999999999, 999999999999999999, 1234567890.5, 'a', E'é "q"\n😀', '{"a": [1]}',
  '0b0e7d2c-7d0a-4c5e-9d53-0d6a1f1c2b3a', '<a/>', '\x00ff', '2024-02-29', '13:14:15.678',
  '2024-01-01 00:00:00.000001+05');
INSERT INTO kinds (id, changed) VALUES (2, '2024-10-27 02:30:00');
INSERT INTO kinds (id, changed, day, instant, raw, words) VALUES (3, '2024-12-01 00:00:00.5', '0001-01-01',
  '9999-12-31 20:00:00+00', '', '');
