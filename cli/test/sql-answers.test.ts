import * as t from 'io-ts';
import { table } from 'memoir';
import { describe, expect, it } from 'vitest';

import { shop, sqlOn } from './support/shop-store.js';

// test/random/differential/sql compares random statements with SQLite. These are the cases that it cannot have.
const { rows, names } = shop();

describe('SQL', () => {
  it.each<[string, unknown[][]]>([
    [
      'select c.firstname, b.FIRSTNAME from Customers c left join customers B on b.id = C.boss where c.id<3 order by 1',
      [
        ['Ada', null],
        ['Émile', 'Ada'],
      ],
    ],
    [
      'select firstName, count(o.id) from customers c left join orders o on o.customer = c.id group by c.id order by 2',
      [
        ['Grace', 0],
        ['Émile', 1],
        ['Ada', 2],
      ],
    ],
    ['select id from customers c where not exists (select * from orders where customer = c.id)', [[3]]],
    ['select id from customers where id not in (select boss from customers)', []],
    ['select total * 2 as twice from orders where twice > 1', [[14]]],
    ['select -id as id from customers order by id limit 1', [[-3]]],
    ['select count(*), sum(total), 1 + 1 from orders where id > 99', [[0, null, 2]]],
    ['select id from customers order by id limit -1 offset 2', [[3]]],
    ['select 1 where 1 == 1; -- no table', [[1]]],
    ['\ufeffselect /* é */\r\n 1_000', [[1000]]],
    ['select case when id = 10 then extra + 1 end from orders order by id', [[6], [null], [null]]],
    ['select sum(case when id > 10 then paid else 2 end) / 2 from orders', [[1]]],
    ['select case when true then 7 else 0.5 end / 2', [[3.5]]],
    ["select '#' || (id + 1) || ' ' || total || ' ' || total::int from orders where id = 11", [['#12 7.0 7']]],
    ["select date(nullif(placed, '2026-03-02')) from orders where id < 12 order by id", [['2026-03-01'], [null]]],
    [
      'select length("order"), abs(-"x.y"), upper(user), (1 / 3.0) || user from user',
      [[2, 2n ** 70n, 'U', '0.3333333333333333u']],
    ],
    ['select (select max(id) from orders where customer = c.id) from customers c order by id', [[11], [12], [null]]],
  ])('answers %s', async (text, expected) => expect(await rows(text)).toEqual(expected));

  it('joins by the columns of USING, and has them once in *', async () => {
    const text = 'select * from customers a join customers b using (ID, boss)';
    expect(await names(text)).toEqual(['id', 'firstName', 'boss', 'address', 'firstName:1', 'address:1']);
    expect(await rows('select id from customers left join orders using (id) order by id')).toEqual([[1], [2], [3]]);
  });

  it('names a column as it was typed, or as its field is named', async () => {
    const long = 'Long'.repeat(20);
    const text = `select FIRSTNAME, id as openPoints, id Id2, id "a ""b""", COUNT( * ), (id + 1) * 2 /* x */,
      id ${long}, address.CITY, boss is distinct from 1, 'é', id as from from customers group by id`;
    expect(await names(text)).toEqual([
      'firstName',
      'openPoints',
      'Id2',
      'a "b"',
      'COUNT( * )',
      '(id + 1) * 2',
      long,
      'address.city',
      'boss is distinct from 1',
      "'é'",
      'from',
    ]);
    expect(await names('select 1 a, 2 a, 3 "a:1"')).toEqual(['a', 'a:2', 'a:1']);
  });

  it.each(['distinct', 'as'])('names the last column by the alias %s', async (alias) => {
    expect(await names(`select count(distinct boss) as ${alias} from customers`)).toEqual([alias]);
  });

  it('tells names apart by their case, and takes any name in quotes', async () => {
    const text = `select a, A, user, "x.y" + 1, constructor from user where "order" = x'00ff'`;
    expect(await rows(text)).toEqual([[1, 2, 'u', 2n ** 70n + 1n, null]]);
  });

  it('reads fields within objects, which are null if the object is missing', async () => {
    expect(await rows('select address.city from customers c where c.address.zip = 10115')).toEqual([['Berlin']]);
    expect(await rows('select id from customers where address.city is null')).toEqual([[3]]);
    expect(await rows('select id from orders where extra.gift')).toEqual([[12]]);
    expect(await rows('select id from orders where extra.__proto__ is not null')).toEqual([]);
  });

  it('reads a literal as the type of the other side', async () => {
    const ids = async (where: string) => (await rows(`select id from orders where ${where} order by id`)).flat();
    expect(await ids("placed between '2026-03-01 10:30' and '2026-03-02'")).toEqual([10, 11]);
    expect(await ids("placed = '2026-03-01T11:30+01:00'")).toEqual([10]);
    expect(await ids("placed like '2026-04%'")).toEqual([12]);
    expect(await ids("id in ('10', 11.0, 11.5) and paid = 'false'")).toEqual([11]);
    expect(await ids("extra = 5 or extra = 'five'")).toEqual([10, 11]);
  });

  it('runs a subquery again for an outer value that is equal, but of another type', async () => {
    const tables = { items: table(t.strict({ id: t.Int, value: t.unknown }), { primaryKey: 'id' }) };
    const mixed = sqlOn(tables, { items: [true, 1].map((value, id) => ({ id, value })) });
    expect(await mixed.rows("select id from items i where exists (select 1 where i.value like '1')")).toEqual([[1]]);
  });

  it('divides integers as integers, and the rest as reals', async () => {
    const text = 'select id / 2, total / 2, id / 2.0, -id % 3, id / 0, total % 0 from orders where id = 11';
    expect(await rows(text)).toEqual([[5, 3.5, 5.5, -2, null, null]]);
  });

  it('calculates with integers and sums exactly', async () => {
    expect(await rows('select 9007199254740991 + 2, 4294967296 * 4294967296')).toEqual([[2n ** 53n + 1n, 2n ** 64n]]);
    expect(await rows('select sum((id - 11) * 1e100 + (1 - paid)) from orders')).toEqual([[1]]);
  });

  it('ignores the case of all letters only with ILIKE', async () => {
    const text = "select firstName like 'éMILE', firstName like 'ÉMILE', firstName ilike 'éMILE' from customers";
    expect(await rows(`${text} where id = 2`)).toEqual([[false, true, true]]);
  });
});
