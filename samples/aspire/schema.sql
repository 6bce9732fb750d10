CREATE TABLE orders (id int PRIMARY KEY, status text NOT NULL);

INSERT INTO orders VALUES (1, 'placed');
