UPDATE loan SET state = 'lent' WHERE state = 'late';
CREATE TYPE new_state AS ENUM ('lent', 'back');
ALTER TABLE loan ALTER state TYPE new_state USING replace(state::text, 'late', 'lent')::new_state;
DROP TYPE state;
ALTER TYPE new_state RENAME TO state;
CREATE OR REPLACE FUNCTION greeting() RETURNS text LANGUAGE sql AS $$SELECT 'welcome'$$;
DROP VIEW titles;
ALTER TABLE book ALTER title TYPE text;
CREATE VIEW titles AS SELECT id, title, cover FROM book;
