-- Functions that need an extension, which no dependency records.
CREATE EXTENSION pgcrypto;
CREATE EXTENSION unaccent;
CREATE FUNCTION token() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN encode(gen_random_bytes(8), 'hex'); END$$;
CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT public.unaccent('public.unaccent', $1)$$;
CREATE FUNCTION greeting() RETURNS text LANGUAGE sql AS $$SELECT 'hello'$$;

CREATE TYPE state AS ENUM ('lent', 'late', 'back');
CREATE DOMAIN pages AS int CHECK (VALUE > 0);
CREATE TABLE reader (id char(8) PRIMARY KEY, name text NOT NULL UNIQUE, secret text NOT NULL DEFAULT token());
CREATE TABLE book (
  id serial PRIMARY KEY, title varchar(80) NOT NULL, size pages, tags text[], details jsonb,
  cover varchar(9) CHECK (cover IN ('hard', 'soft')), sequel int REFERENCES book ON DELETE SET NULL);
CREATE INDEX book_title ON book (plain(title));
CREATE TABLE loan (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, state state NOT NULL, since timestamptz DEFAULT now(),
  reader char(8) NOT NULL REFERENCES reader ON DELETE CASCADE ON UPDATE CASCADE,
  book int NOT NULL CONSTRAINT loan_book REFERENCES book ON DELETE CASCADE);

-- Tables without a key, and rows that no log carries.
CREATE TABLE "Wish list" (book int NOT NULL, place int NOT NULL, UNIQUE (book, place));
CREATE TABLE audit (what text, book int);
INSERT INTO audit VALUES ('opened', NULL), ('opened', NULL);
CREATE UNLOGGED TABLE visit (id uuid PRIMARY KEY, address inet);
SELECT lo_from_bytea(424242, 'a scan');

CREATE SCHEMA archive;
CREATE TABLE archive.fee (id int, day date, amount numeric(6, 2), PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
CREATE TABLE archive.early_fee PARTITION OF archive.fee FOR VALUES FROM (MINVALUE) TO ('2010-01-01');
CREATE TABLE archive.other_fee PARTITION OF archive.fee DEFAULT;

-- A trigger must not fire for copied rows, and must fire after the cutover.
CREATE FUNCTION record_book() RETURNS trigger LANGUAGE plpgsql
  AS $$BEGIN INSERT INTO audit VALUES (TG_OP, NEW.id); RETURN NEW; END$$;
CREATE TRIGGER record_book AFTER INSERT OR UPDATE ON book FOR EACH ROW EXECUTE FUNCTION record_book();

CREATE VIEW titles AS SELECT id, title FROM book;
CREATE MATERIALIZED VIEW stock AS SELECT count(*) FROM book;
CREATE SEQUENCE receipts;
SELECT setval('receipts', 70);
ALTER TABLE reader ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON reader TO visitor USING (name = current_user);
GRANT SELECT ON reader, titles TO visitor;
COMMENT ON COLUMN book.size IS 'Without the index';
ALTER DATABASE :DBNAME SET timezone = 'Asia/Tokyo';
