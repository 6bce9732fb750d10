CREATE SCHEMA shop;
CREATE TABLE shop.items (id int PRIMARY KEY, name varchar(20) NOT NULL, price numeric(10,2), sizes int[]);
CREATE TABLE shop.lines (
  "Order" bigint, line smallint, code char(3), note text, paid boolean, weight real, share double precision, day date,
  at timestamp(3), since timestamptz, opens time, length interval, tag uuid, data bytea, details jsonb, total numeric,
  PRIMARY KEY (line, "Order"));
INSERT INTO shop.items VALUES (1, 'pen', 2.5, '{1,2}'), (2, 'ink', 4, NULL);
CREATE VIEW shop.cheap AS SELECT id, name FROM shop.items WHERE price < 3;
CREATE MATERIALIZED VIEW shop.prices AS SELECT name, max(id) AS highest FROM shop.items GROUP BY name;
