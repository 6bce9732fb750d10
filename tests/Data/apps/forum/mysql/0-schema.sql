CREATE TABLE person (
  id int unsigned PRIMARY KEY AUTO_INCREMENT, email varchar(50) NOT NULL UNIQUE, token char(32),
  role varchar(9) NOT NULL DEFAULT 'admin', active tinyint(1) NOT NULL DEFAULT 1,
  born date NOT NULL DEFAULT '2000-01-01', seen datetime NOT NULL DEFAULT '0000-00-00 00:00:00');
INSERT INTO person (email) VALUES ('Ann');
CREATE TABLE post (
  id int PRIMARY KEY AUTO_INCREMENT, person int unsigned NOT NULL, body text, state enum('draft', 'public') NOT NULL,
  edited timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
  FULLTEXT words (body), KEY opening (body(20)), FOREIGN KEY (person) REFERENCES person (id) ON DELETE CASCADE);
CREATE TABLE setting (id int NOT NULL PRIMARY KEY, site int NOT NULL, content blob) ENGINE = MyISAM;
CREATE TABLE hit (page int, seconds decimal(5, 2), KEY (page));
INSERT INTO hit VALUES (1, 2), (1, 2);
CREATE TABLE badge (id int PRIMARY KEY AUTO_INCREMENT, code int UNIQUE);
CREATE VIEW drafts AS SELECT id FROM post WHERE state = 'draft';
CREATE FUNCTION twice(n int) RETURNS int DETERMINISTIC RETURN 2 * n;
