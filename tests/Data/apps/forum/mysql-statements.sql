INSERT INTO person (email) VALUES ('Bob')
SELECT role, twice(2) FROM person WHERE email = 'BOB'
SELECT count(*) FROM post WHERE MATCH (body) AGAINST ('waterwheel')
