CREATE TABLE person (
  id serial PRIMARY KEY, email text NOT NULL UNIQUE, token uuid, role text NOT NULL DEFAULT 'guest',
  active boolean NOT NULL DEFAULT true, born date NOT NULL DEFAULT '2000-01-01', seen timestamptz);
CREATE TABLE post (
  id serial PRIMARY KEY, person int NOT NULL REFERENCES person ON DELETE CASCADE, body text, state varchar(6) NOT NULL,
  edited timestamptz NOT NULL DEFAULT now());
CREATE TABLE setting (id int, site int, content bytea, PRIMARY KEY (id, site));
CREATE TABLE hit (page int, seconds numeric);
CREATE TABLE badge (id serial PRIMARY KEY, code int UNIQUE, points smallint NOT NULL DEFAULT 5);
CREATE TABLE vote (id int PRIMARY KEY, post int REFERENCES post ON DELETE CASCADE);
