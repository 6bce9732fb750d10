CREATE TABLE kinds (id int AUTO_INCREMENT PRIMARY KEY, changed datetime(6) NOT NULL, flag tinyint(1), one bit(1),
  tiny tinyint, utiny tinyint unsigned, small smallint, usmall smallint unsigned, medium mediumint,
  umedium mediumint unsigned, uint int unsigned, big bigint, ubig bigint unsigned, single float, twice double,
  price decimal(10,2), wide decimal(65,4), fixed char(36), words text, exact varchar(9) COLLATE utf8mb4_bin, doc json,
  choice enum('a','b'), choices set('a','b'), raw varbinary(9), large blob, day date, yr year, clock time(3));
INSERT INTO kinds VALUES (1, '2024-07-01 12:30:45.123456', 2, b'1', -128, 255, -32768, 65535, -8388608, 16777215,
  4294967295, -9223372036854775808, 9223372036854775807, 1.1, 0.1, -12.30,
  1234567890123456789012345678901234567890.5, 'not a uuid', 'é "q"\n😀', 'Bin', '{"a": [1]}', 'b', 'a,b', x'00ff', x'01',
  '2024-02-29', 2024, '13:14:15.678');
INSERT INTO kinds (id, changed) VALUES (2, '2024-10-27 02:30:00');
INSERT INTO kinds (id, changed, day, raw, words) VALUES (3, '2024-12-01 00:00:00.5', '1000-01-01', '', '');
