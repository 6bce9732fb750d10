ALTER TABLE person MODIFY role varchar(20) NOT NULL DEFAULT 'guest';
ALTER TABLE setting DROP PRIMARY KEY;
ALTER TABLE setting ADD PRIMARY KEY (id, site);
ALTER TABLE hit DROP KEY page, ADD KEY by_page (page);
CREATE TABLE vote (id int PRIMARY KEY, post int, FOREIGN KEY (post) REFERENCES post (id) ON DELETE CASCADE);
