import { describe, expect, it } from 'vitest';

import { shop } from './support/shop-store.js';

const { rows } = shop();

/** In each statement, `^` marks the place that the error must name. */
async function expectRefusal(marked: string, problem: string): Promise<void> {
  const column = Array.from(marked).indexOf('^') + 1;
  await expect(rows(marked.replace('^', ''))).rejects.toMatchObject({
    exitCode: 2,
    message: expect.stringContaining(`line 1, column ${column}: ${problem}`),
  });
}

describe('SQL refuses', () => {
  it.each([
    ['/* x */ ^delete from orders', 'DELETE'],
    ['^update orders set id = 1', 'UPDATE'],
    ['^drop table orders', 'DROP'],
    ['^explain select 1', 'EXPLAIN'],
    ['select 1; ^drop table orders', 'a second statement'],
    ['select id ^into copy from orders', 'SELECT INTO'],
    ['select id from orders ^for update', 'FOR UPDATE or FOR SHARE'],
    ['^with x as (delete from orders) select 1', 'WITH'],
    ["select 'é😀' ^union select 2", 'UNION'],
    ['select 1 where 1 in (select 1 ^except select 2)', 'EXCEPT'],
    ['^values (1)', 'VALUES'],
    ['select ^distinct on (id) id from orders', 'DISTINCT ON'],
    ['^select from orders', 'SELECT without columns'],
    ['select 1 from orders ^right join customers on true', 'RIGHT JOIN'],
    ['select 1 from orders ^full outer join customers on true', 'FULL JOIN'],
    ['select 1 from orders ^natural join customers', 'NATURAL JOIN'],
    ['select 1 from orders ^join (customers a cross join customers b) on true', 'a join within a join'],
    ['select 1 from (select ^1) x', 'a subquery in FROM'],
    ['select 1 from ^generate_series(1, 3)', 'a function in FROM'],
    ['select 1 from ^public.orders', 'a schema'],
    ['select 1 ^> all (select 1)', 'ALL'],
    ['select 1 ^= any (select 1)', 'ANY'],
    ["select cast('2026-03-01' as ^date)", 'CAST to date'],
    ['select 1::^varchar(3)', 'a type with a length'],
    ['select 1::^int[]', 'CAST to an array'],
    ['select ^abs(distinct 1)', 'DISTINCT in abs()'],
    ["select date(placed, ^'+1 day') from orders", "a modifier of date() other than 'unixepoch'"],
    ["select ^trim('a')", 'the function trim()'],
    ['select ^current_date', 'CURRENT_DATE'],
    ['select ^$1', 'a parameter'],
    ['select ^tags[1] from orders', 'a subscript, or a field after parentheses,'],
    ["select 'a' ^collate nocase", 'COLLATE'],
    ['select count(*) ^over () from orders', 'a window (OVER)'],
    ['select count(*) ^filter (where paid) from orders', 'FILTER'],
    ['select 1 from orders group by ^rollup (id)', 'ROLLUP, CUBE or GROUPING SETS'],
    ['select 1 from orders o where exists (select ^max(o.id))', 'max() of the columns of an enclosing query'],
  ])('%s by name', (marked, name) => expectRefusal(marked, `${name} is not supported`));

  it.each([
    ["select '😀' x ^y", 'syntax error at or near "y"'],
    ['select id, ^order from orders', 'syntax error at or near "order"; if this keyword is a name, put it in double'],
    ['select `id` ^from orders', 'syntax error at or near "from"; names are quoted with double quotes'],
    ["select ^'open", 'unterminated quoted string'],
    ['select * from ^order_', 'there is no table order_: there are Orders, customers, user'],
    ['select ^name from customers', 'there is no column name: there are id, firstName, boss, address'],
    ['select 1 from customers where firstName = ^"Ada"', 'there is no column Ada'],
    ['select ^c.name from customers c', 'c has no column name'],
    ['select ^x.id from customers c', 'FROM has no table x: it has c'],
    ['select ^address.town from customers', 'address has no field town'],
    ['select ^id from customers, orders', 'id is ambiguous: write customers.id or Orders.id'],
    ['select 1 from orders, ^orders', 'two tables are named Orders: give one an alias'],
    ['select 1 from orders where ^count(*) > 1', 'count() cannot be used in WHERE: use HAVING'],
    ['select sum(^max(id)) from orders', 'max() cannot be used in sum()'],
    ['select ^max(id, 1) from orders', 'max() takes one value'],
    ['select ^total, count(*) from orders group by customer', 'total has several values in a group'],
    ['select 1 from orders o having count(*) in (select ^o.id)', 'id has several values in a group'],
    ['select distinct customer from orders order by ^id', 'with DISTINCT, ORDER BY needs a column of the result'],
    ['select id from orders order by ^2', 'there is no column 2: SELECT has 1'],
    ['select id from orders limit ^1.5', 'LIMIT needs a whole number'],
    ['select 1 where 1 in (select 1, ^2)', 'the subquery of IN must have one column'],
    ['select 1 from customers where id = ^firstName', 'cannot compare a number with text'],
    ["select 1 from orders where placed > ^'yesterday'", 'expected a time'],
    ['select ^firstName + 1 from customers', '+ needs a number, got text'],
    ['select 1 from customers where ^firstName', 'expected a condition, got text'],
    ['select ^extra + 1 from orders', 'expected a number or a boolean, but a row has text'],
    ["select tags ^like 'a' from orders", 'LIKE needs text, but a row has a list'],
    ['select ^(select id from orders)', 'a subquery as a value has several rows'],
    ['select (select 1, ^2)', 'a subquery as a value must have one column'],
    ['select ^(select o.id), count(*) from orders o', 'this expression has several values in a group'],
    ["select 'a' || (1) ^+ (2)", 'databases disagree on whether + or || comes first'],
    ["select 'ab' ^== 'a' || 'b'", 'databases disagree on whether == or || comes first'],
    ["select case when ^'a' then 1 end", 'expected a condition, got text'],
    ["select nullif(1, ^'1')", 'cannot compare a number with text'],
    ["select nullif(id, ^'7') from orders", 'nullif() does not convert a literal'],
    ["select ^substr('a')", 'substr() takes 2 or 3 values'],
    ["select round(^'1')", 'round() needs a number, got text'],
    ['select length(^tags) from orders', 'expected text, a number or a time, but a row has a list'],
    ['select cast(^placed as integer) from orders', 'expected a number or text, got a time'],
    ['select cast(^1e30 as integer)', 'a value is too large for CAST to an integer'],
    ['select date(^id) from orders', "date() needs a time, or seconds and 'unixepoch', got a number"],
    ["select ^date('now')", "date() cannot read 'now': it needs a time, or text such as"],
    ["select ^date('10:30')", "date() cannot read '10:30'"],
    ["select ^date('2026-03-01 24:00')", "date() cannot read '2026-03-01 24:00'"],
    ["select ^date('-2026-03-01')", "date() cannot read '-2026-03-01'"],
    ["select ^date('2461100.5')", "date() cannot read '2461100.5'"],
    [
      "select ^date(1772361000000, 'unixepoch')",
      'date() cannot read 1772361000000: it needs a time in the years 0 to 9999',
    ],
  ])('%s with the cause', expectRefusal);

  it('a statement of several lines with the line, and with control characters as text', async () => {
    await expect(rows('select id,\r\n\t"\u001b[2J" from orders')).rejects.toThrow(
      /^line 2, column 2: there is no column \\u001b\[2J: .*\n {2}\\t"\\u001b\[2J" from orders\n {4}\^$/,
    );
  });

  const nested = (levels: number, wrap: (inner: string) => string): string =>
    levels === 0 ? '1' : wrap(nested(levels - 1, wrap));

  it.each([
    ['is empty', ' -- nothing'],
    ['U+0000', 'select 1\0; drop table orders'],
    ['more than 100,000 characters', `select '${'x'.repeat(100_000)}'`],
    ['more than 200 levels', `select 1${'+1'.repeat(300)}`],
    ['more than 200 levels', `select 1${'+1'.repeat(40_000)}`],
    ['more than 200 levels', `select ${'('.repeat(40_000)}1${')'.repeat(40_000)}`],
    ['more than 200 levels', `select ${nested(300, (inner) => `exists (select ${inner})`)}`],
    ['more than 50,000 parts', `select ${nested(60, (inner) => `(${inner} between 0 and 1)`)}`],
    [
      'more than 32 tables',
      `select 1 from ${Array.from({ length: 33 }, (_, i) => `orders o${i}`).join(' cross join ')}`,
    ],
    ['more than 2,000 columns', `select 1 order by 1${', 1'.repeat(2000)}`],
    ['more than 2,000 columns', `select *${', *'.repeat(300)} from orders`],
  ])('a statement beyond a limit: %s', async (problem, text) => {
    await expect(rows(text)).rejects.toThrow(problem);
    expect(await rows('select 1')).toEqual([[1]]);
  });
});
