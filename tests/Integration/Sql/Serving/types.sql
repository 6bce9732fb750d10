CREATE EXTENSION citext;
CREATE SCHEMA "Billing";
CREATE TYPE state AS ENUM ('new', 'paid', 'in_transit', 'done');
CREATE TYPE "Billing"."Plan" AS ENUM ('free', 'a, "b"', 'Pro');
CREATE DOMAIN amount AS numeric(8, 2) CHECK (VALUE >= 0);
CREATE DOMAIN quantity AS int;
CREATE DOMAIN few AS quantity;
CREATE DOMAIN email AS citext;
CREATE DOMAIN final AS state;
CREATE DOMAIN host AS inet;
CREATE TABLE things (
    id int PRIMARY KEY, state state, states state[], plan "Billing"."Plan", plans "Billing"."Plan"[],
    amount amount, few few, quantities quantity[], email email, final final, host host, name citext, names citext[],
    ints int4range, longs int8range, numbers numrange, days daterange, local tsrange, during tstzrange,
    periods daterange[], instants tstzrange[], gaps int4multirange, shifts tstzmultirange,
    address inet, addresses inet[], net cidr, nets cidr[], mac macaddr, macs macaddr[], mac8 macaddr8, items jsonb);
INSERT INTO things VALUES
    (1, 'paid', '{new,done}', 'a, "b"', '{Pro,free}', 19.9, 3, '{1,2}', 'Ann@x.org', 'done', '10.0.0.1', 'Ann', '{Ab,c}',
     '[1,5]', '(,9000000000)', '(1.50,2.5]', '[2026-01-01,2026-02-01)', '[2026-01-01 10:00:00.5,infinity]',
     '[2026-01-01 10:00+02,2026-07-01 10:00+02)', '{"[2026-01-01,)",empty}', '{"[2026-01-01 10:00+02,)"}',
     '{[1,3),[5,9)}', '{[2026-01-01 10:00+02,2026-07-01 10:00+02)}',
     '10.0.0.10', '{10.0.0.1/8,::1}', '10.0.0.0/8', '{10.1.0.0/16}', '08:00:2b:01:02:03', '{08:00:2b:01:02:03}',
     '08:00:2b:01:02:03:04:05', '[{"Sku": "tea", "Count": 2}, {"Sku": "cup", "Count": 1}]'),
    (2, 'new', '{}', 'free', '{}', 0, -1, '{}', 'bob@x.org', 'new', '::ffff:1.2.3.4', 'bob', '{}',
     'empty', '(,)', 'empty', '(,2026-01-01)', '(,)', 'empty', '{}', '{}', '{}', '{}',
     '9.0.0.1/8', '{}', '2001:db8::/32', '{}', 'ff:00:2b:01:02:03', '{}', '08:00:2b:01:02:03', '[]'),
    (3, 'done', '{paid}', 'Pro', '{free}', 5, 2, '{3}', 'CY@x.org', 'paid', '9.0.0.1', 'ANN', '{C}',
     '[3,4)', '[1,2)', '[1,1]', '[2026-01-15,2026-03-01)', '[2026-01-01,2026-01-02)', '(,2026-01-01 00:00+00]',
     '{"[2026-01-01,2026-01-02)"}', '{}', '{(,1)}', '{}',
     'fe80::5efe:102:304', '{10.0.0.10}', '10.0.0.10/32', '{::/0}', '00:00:00:00:00:01', '{}',
     '00:00:00:00:00:00:00:01', '[{"Sku": "tea", "Count": 5}]');
INSERT INTO things (id) VALUES (4);
CREATE TABLE addresses (address inet PRIMARY KEY);
INSERT INTO addresses SELECT unnest('{::,::1,::2,::1.2.3.4,::ffff:0:1.2.3.4,1::,1:0:0:2:0:0:0:3,1:0:0:2:0:0:3:4,1:0:2:3:4:5:6:7,
    1::/16,1::1/16,0.0.0.0/0,10.0.0.0/8,10.0.0.0/16,10.1.0.0/8,10.0.0.2,10.0.0.10,9.255.0.0/9,200.1.1.1/1}'::inet[]);
CREATE TABLE moving (id int PRIMARY KEY);
CREATE TABLE earlier (id int PRIMARY KEY, state state, name citext, days daterange, address inet, few few);
CREATE TABLE logins (id int PRIMARY KEY, address inet, days daterange);
INSERT INTO logins VALUES (1, '10.0.0.1', '[2027-01-01,2027-02-01)');
