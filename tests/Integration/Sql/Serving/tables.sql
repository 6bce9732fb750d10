CREATE TYPE state AS ENUM ('new', 'paid', 'done');
CREATE TABLE customers (id int PRIMARY KEY, name varchar(20) COLLATE "en-x-icu", code char(8), token uuid);
CREATE TABLE orders (
    id int PRIMARY KEY, customer int, total numeric(10, 2), at timestamptz, day date, state state, wait interval);
CREATE TABLE lines (order_id int, line int, weight float8, PRIMARY KEY (order_id, line));
CREATE TABLE prices (amount numeric PRIMARY KEY);
CREATE TABLE visits (customer int, page text);
ALTER TABLE visits REPLICA IDENTITY FULL;
CREATE TABLE debits (id int PRIMARY KEY, cents int);
CREATE TABLE credits (id int PRIMARY KEY, cents int);
INSERT INTO debits VALUES (1, 60);
INSERT INTO credits VALUES (1, 100);

-- Each customer has five orders of two lines.
CREATE PROCEDURE add_customers(low int, high int) LANGUAGE sql AS $$
    INSERT INTO customers SELECT n, (ARRAY['C', 'c'])[1 + n % 2] || n, 'k' || n, md5(n::text)::uuid
    FROM generate_series(low, high) n;
    INSERT INTO orders SELECT n, (n + 4) / 5, CASE WHEN n NOT IN (3, 40) THEN n / 2 / 4.0 END,
        timestamptz '2026-01-01Z' + n / 3 * interval '1 hour', date '2026-01-01' + n / 2,
        (enum_range(NULL::state))[1 + n % 3], n * interval '12 hours'
    FROM generate_series(5 * low - 4, 5 * high) n;
    INSERT INTO lines SELECT n, line, n / 8.0 FROM generate_series(5 * low - 4, 5 * high) n, generate_series(1, 2) line;
    INSERT INTO prices SELECT n / 2.0 FROM generate_series(low, high) n;
    INSERT INTO visits SELECT n, 'home' FROM generate_series(low, high) n, generate_series(1, 2);
$$;
CALL add_customers(1, 40);

-- The tables of rewritten-queries.sql.
CREATE TABLE a (id int PRIMARY KEY, x int, y int, n numeric, s text);
CREATE TABLE b (LIKE a INCLUDING ALL);
CREATE TABLE c (LIKE a INCLUDING ALL);
INSERT INTO a SELECT i, nullif(i * 7 % 5, 4), nullif(i * 5 % 6, 5) % 4, nullif(i % 4, 3) + 0.5, (ARRAY['p', 'q'])[i % 3]
FROM generate_series(0, 11) i;
INSERT INTO b SELECT id, y, x, n, s FROM a WHERE id % 5 <> 2;
INSERT INTO c SELECT 11 - id, x, y, n, s FROM a WHERE id > 3;
