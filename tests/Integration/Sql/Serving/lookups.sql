SELECT * FROM spent WHERE customer = #
SELECT * FROM spent WHERE customer::bigint = '#' OR customer IN (2, #, NULL, 5000000000)
SELECT * FROM spent WHERE customer = ANY ('{3,#,3}'::int8[])
SELECT * FROM spent WHERE customer > #.5 AND customer <= 12.0
SELECT * FROM spent WHERE customer::text = '#'
SELECT * FROM spent WHERE name::text = 'c#'
SELECT * FROM spent WHERE name >= 'c#' ORDER BY name LIMIT 4
SELECT * FROM spent WHERE total BETWEEN # AND 20.000
SELECT * FROM spent ORDER BY total DESC, customer LIMIT 3 OFFSET #
SELECT * FROM spent WHERE customer < 2# ORDER BY customer DESC LIMIT 5
SELECT * FROM customers WHERE lower(name) = 'c#'
SELECT * FROM customers WHERE code = 'k#'
SELECT * FROM customers WHERE token = md5('#')::uuid
SELECT * FROM prices WHERE amount IN (#, 1.50)
SELECT * FROM visits WHERE customer = #
SELECT * FROM orders WHERE total = # OR total IS NULL
SELECT * FROM orders WHERE total > #.249 AND total < #.751
SELECT * FROM orders ORDER BY total DESC NULLS LAST, id LIMIT #
SELECT * FROM orders WHERE (at, id) > ('2026-01-01 0#:00Z', 22) ORDER BY at, id LIMIT 4
SELECT * FROM orders WHERE (at, id) < ('2026-01-01 0#:00Z', 22) ORDER BY at DESC, id DESC LIMIT 4
SELECT * FROM orders WHERE day < timestamptz '2026-01-0# 05:00Z'
SELECT * FROM orders WHERE state = 'paid' AND id < 9# ORDER BY id DESC LIMIT 3
SELECT * FROM orders WHERE state > 'new' ORDER BY state, id DESC LIMIT #
SELECT * FROM orders WHERE wait BETWEEN '1 month' AND '3# days'
SELECT * FROM lines WHERE (order_id, line) IN ((#, 1), (2, 2))
SELECT * FROM lines WHERE weight > #.5 ORDER BY weight, order_id, line LIMIT 3
SELECT * FROM order_lines WHERE id = #
SELECT * FROM order_lines WHERE name = 'c#'
SELECT * FROM order_lines ORDER BY id DESC, line LIMIT #
SELECT * FROM order_counts WHERE customer IN (#, 1)
SELECT * FROM order_counts a JOIN order_counts b ON b.customer = a.customer + 1 WHERE a.customer = #
SELECT * FROM spent s LEFT JOIN orders o ON o.customer = s.customer AND o.id > 20 ORDER BY s.customer, id LIMIT #
SELECT * FROM orders o RIGHT JOIN spent s USING (customer) WHERE o.id = #
SELECT * FROM spent WHERE customer IN (SELECT customer FROM orders WHERE id IN (#, 6, 30))
SELECT * FROM spent s WHERE customer < # AND NOT EXISTS (SELECT 1 FROM orders WHERE id = s.customer AND state = 'new')
SELECT (SELECT sum(total) FROM orders WHERE customer = c.id) FROM customers c ORDER BY id LIMIT #
SELECT (SELECT count(*) FROM orders WHERE id BETWEEN c.id AND c.id + 2) FROM customers c ORDER BY id LIMIT #
SELECT * FROM spent s, LATERAL (SELECT id FROM orders WHERE customer = s.customer ORDER BY id DESC LIMIT 2) o WHERE customer = #
SELECT * FROM (SELECT * FROM spent ORDER BY customer LIMIT #) s JOIN orders o USING (customer)
SELECT * FROM (SELECT customer, rank() OVER (PARTITION BY customer ORDER BY at) FROM orders) o WHERE customer = #
SELECT * FROM (SELECT id FROM orders UNION ALL SELECT id FROM customers) u WHERE id = #
SELECT * FROM unnest(ARRAY[1, #]) n JOIN spent ON customer = n
