CREATE TABLE _badge_new LIKE badge;
ALTER TABLE _badge_new ADD points int NOT NULL DEFAULT 5;
INSERT INTO _badge_new (id, code) SELECT id, code FROM badge;
RENAME TABLE badge TO _badge_old, _badge_new TO badge;
DROP TABLE _badge_old;
