CREATE TABLE branch (id int CONSTRAINT one_branch PRIMARY KEY);
CREATE TABLE shelf (branch int REFERENCES branch ON DELETE CASCADE, label text);
ALTER TABLE loan ALTER CONSTRAINT loan_book DEFERRABLE INITIALLY DEFERRED;
ALTER TABLE book ADD code uuid NOT NULL DEFAULT gen_random_uuid(), DROP details;
