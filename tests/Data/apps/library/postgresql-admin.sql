CREATE ROLE visitor;
