import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { describe, expect, it } from 'vitest';

import { sqlOn } from './support/shop-store.js';

const SIZE = 3000;
const Issue = t.strict({ id: t.Int, owner: t.Int, modified: t.Int, kind: t.Int, title: t.string });
const Person = t.strict({ id: t.Int, name: t.string });

function store(hasIndexes: boolean) {
  const indexes = { byOwner: ['owner'], byModified: ['modified'], byKind: ['kind'] } as const;
  const tables = {
    issues: table(Issue, { primaryKey: 'id', indexes: hasIndexes ? indexes : {} }),
    people: table(Person, { primaryKey: 'id' }),
  };
  const issue = (id: number) => ({ id, owner: id % 1000, modified: (id * 7) % SIZE, kind: id % 2, title: `i${id}` });
  return sqlOn(tables, {
    issues: Array.from({ length: SIZE }, (_, id) => issue(id)),
    people: Array.from({ length: 1000 }, (_, id) => ({ id, name: `p${id}` })),
  }).rows;
}

const indexed = store(true);
const plain = store(false);

// The limit of work counts the rows that a statement reads, so it shows which plan is taken.
describe('the work of SQL', () => {
  it.each([
    'select id from issues where modified between 10 and 14 order by id',
    'select id from issues where owner in (3, 4) or modified = 9 order by id',
    'select id from issues order by modified desc limit 3 offset 2',
    'select i.id, name from issues i join people p on p.id = i.owner order by modified limit 3',
    'select i.id from issues i join people p on p.id = i.owner where p.id = 7 order by 1',
    'select i.id from issues i left join people p on p.id = i.owner where p.id = 7 order by 1',
    'select count(*) from people p join issues i on i.modified between p.id and p.id + 2 where p.id < 2',
    'select id from people p where id < 3 and exists (select 1 from issues where owner = p.id)',
  ])('is small with indexes: %s', async (text) => {
    expect(await indexed(text, 200)).toEqual(await plain(text));
    await expect(plain(text, 200)).rejects.toThrow('more than 200 steps');
  });

  it.each([
    ['select count(*) from issues a join issues b on a.modified = b.modified', SIZE],
    ['select count(*) from issues a left join issues b on a.modified + 1 = b.modified + 2', SIZE],
    ['select count(*) from issues a, issues b, people p where a.title = b.title and b.owner = p.id', SIZE],
    ['select count(*) from issues a cross join issues c join issues b on b.id = a.id and b.title = c.title', SIZE],
    ['select count(*) from issues a left join issues b on b.id = a.id join issues c on c.title = b.title', SIZE],
    ['select count(*) from issues a where exists (select 1 from issues b where b.title = a.title)', SIZE],
    [
      'select count(*) from issues a where exists (select 1 from issues b where b.kind = a.kind and b.id <> a.id)',
      SIZE,
    ],
    ['select count(*) from issues a where id in (select max(id) from issues b where b.kind = a.kind)', 2],
    ['select count(*) from issues where modified not in (select id from people)', 2000],
    ['select sum((select count(*) from issues where owner = p.id)) from people p', SIZE],
    ['select count(*) from issues where id > (select avg(id) from issues)', SIZE / 2],
    ['select count(*) from issues a join issues b on upper(a.title) = upper(b.title)', SIZE],
  ])('is linear, with or without indexes: %s', async (text, count) => {
    for (const rows of [indexed, plain]) expect(await rows(text, 12 * SIZE)).toEqual([[count]]);
  });

  it('ends with the last row of a limit', async () => {
    expect(await plain('select 1 from issues limit 2', 10)).toHaveLength(2);
    expect(await plain('select 1 from issues a, issues b, issues c limit 2', 4 * SIZE)).toHaveLength(2);
  });

  it('sorts many rows for a small limit', async () => {
    const text = 'select modified from issues order by modified desc limit 2 offset 1';
    expect(await plain(text)).toEqual([[SIZE - 2], [SIZE - 3]]);
  });

  it('is limited for cross joins, backtracking LIKE patterns, and large sorts', async () => {
    await expect(plain('select count(*) from issues a, issues b', 10_000)).rejects.toThrow(
      /^line 1, column \d+: the statement takes more than 10,000 steps: join tables with =/,
    );
    const like = `select '${'a'.repeat(5000)}' like '%${'a'.repeat(2000)}b'`;
    await expect(plain(like, 10_000)).rejects.toThrow('more than 10,000 steps');
    expect(await plain(`select '${'a'.repeat(500)}' like '${'%a'.repeat(100)}b'`, 10_000)).toEqual([[false]]);
    const wide = `select ${'1, '.repeat(999)} a.id from issues a, issues b order by a.id`;
    await expect(plain(wide)).rejects.toThrow('values in memory: add LIMIT');
  });
});

describe('text that SQL computes', () => {
  const name = 'x'.repeat(1_000_000);
  const people = Array.from({ length: 82 }, (_, id) => ({ id, name: id === 0 ? name : '' }));
  const { rows } = sqlOn({ people: table(Person, { primaryKey: 'id' }) }, { people });
  const long = '(select name from people where id = 0)';

  it('counts as work, and has a limited length', async () => {
    await expect(rows('select length(name) from people', 10_000)).rejects.toThrow('more than 10,000 steps');
    await expect(rows(`select name${' || name'.repeat(10)} from people`)).rejects.toThrow(
      'more than 10,000,000 characters',
    );
  });

  it.each([
    `select id || ${long} from people order by -id`,
    `select distinct id || ${long} from people`,
    `select 1 from people group by id || ${long}`,
    `select count(distinct id || ${long}) from people`,
    `select max(id || ${long}) from people group by id`,
    `select id || ${long} from people group by id`,
    `select 'a' in (select id || ${long} from people)`,
    `select 1 from people a left join people b on a.name = b.id || ${long}`,
    `select ${'id || name, '.repeat(82)} 1 from people`,
  ])('counts as memory: %s', (text) => expect(rows(text)).rejects.toThrow('values in memory'));

  it('does not count once it is dropped, and neither does stored text', async () => {
    expect(await rows(`select count((select p.id || ${long})) from people p`)).toEqual([[82]]);
    expect((await rows(`select ${long} from people order by -id`)).length).toBe(82);
  });
});

describe("SQL on the views of a program's own copy of memoir", () => {
  const tables = { people: table(Person, { primaryKey: 'id', indexes: { byName: ['name'] } }) };

  it('marks its ranges with a symbol that all copies have', () => {
    const people = createStore({ tables });
    people.transact((tx) => [1, 2].forEach((id) => tx.people.insert({ id, name: 'a' })));
    const range = { gt: ['a', 1], [Symbol.for('memoir.withPrimaryKey')]: true };
    expect([...people.now().people.scan('byName', range as never)]).toEqual([{ id: 2, name: 'a' }]);
  });
});
