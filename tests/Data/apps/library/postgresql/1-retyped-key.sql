ALTER TABLE reader ALTER id TYPE varchar(40);
ALTER TABLE loan ALTER reader TYPE varchar(40);
