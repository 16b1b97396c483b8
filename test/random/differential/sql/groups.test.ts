// Compares the groups and totals of `memoir/query` with those of SQLite.

import * as t from 'io-ts';
import { createStore, date, table } from 'memoir';
import { queryOn } from 'memoir/query';
import { expect, it, onTestFinished } from 'vitest';

import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { runs } from '../../../support/setup/runs.js';
import { forSqlite } from './random-tables.js';
import { openSqlite } from './sqlite.js';

const Post = t.strict({
  id: t.Int,
  n: t.union([t.Int, t.null]),
  at: date,
  ms: t.number,
  text: t.string,
  tags: t.array(t.string),
});
const indexes = { byN: ['n', 'ms'], byTag: { each: 'tags' } } as const;
const tables = { posts: table(Post, { primaryKey: 'id', indexes }) };

const TIMES = { at: 'at', ms: "ms / 1000.0, 'unixepoch'", text: 'text' };
const PERIODS = { day: "'start of day'", week: "'-6 days', 'weekday 1'", month: "'start of month'" };

/** Each has its form in a query, and in SQL. */
const KEYS = Object.entries(TIMES).flatMap(([field, time]) =>
  Object.entries(PERIODS).map(
    ([by, start]) => [{ [by]: field }, `date(${time}, ${start}) || 'T00:00:00.000Z'`] as const,
  ),
);
const hasTag = (tag: string) => `exists (select 1 from json_each(tags) where value = '${tag}')`;
const CONDITIONS = [
  [{}, 'true'],
  [{ n: 1 }, 'n = 1'],
  [{ n: null }, 'n is null'],
  [{ n: { in: [0, 2] } }, 'n in (0, 2)'],
  [{ n: { lt: 2 } }, 'n < 2'],
  [{ n: 1, ms: { gte: 0 } }, 'n = 1 and ms >= 0'],
  [{ tags: { some: 'a' } }, hasTag('a')],
  [{ tags: { some: { in: ['a', 'b'] } } }, `${hasTag('a')} or ${hasTag('b')}`],
  [{ $and: [{ tags: { some: 'a' } }, { tags: { some: 'c' } }] }, `${hasTag('a')} and ${hasTag('c')}`],
] as const;
const MEASURES = [
  ['count', 'count(*)'],
  [{ count: 'n' }, 'count(n)'],
  [{ min: 'n' }, 'min(n)'],
  [{ max: 'ms' }, 'max(ms)'],
] as const;

const WITH_ELEMENTS = '(select distinct posts.*, value as tag from posts, json_each(tags))';

function randomPost(random: TestRandom, id: number) {
  const ms = random.pick([0, Date.UTC(2024, 2), Date.UTC(2027, 0)]) + (random.below(400) - 200) * 3_600_000;
  const local = new Date(ms).toISOString().slice(0, -1);
  const zoned = local + random.pick(['', 'Z', '+05:30', '-11:00']);
  const text = random.pick([zoned, zoned, zoned.replace('T', ' '), local.slice(0, 10), 'soon']);
  const tags = Array.from({ length: random.below(4) }, () => random.pick(['a', 'b', 'c']));
  return { id, n: random.pick([null, 0, 1, 2]), at: new Date(ms), ms, text, tags };
}

it(`gives the groups and totals of SQLite (seed ${randomSeed})`, () => {
  const random = new TestRandom(randomSeed);
  const sqlite = openSqlite();
  onTestFinished(() => sqlite.close());
  sqlite.exec('create table posts (id integer, n integer, at text, ms integer, text text, tags text)');
  const store = createStore({ tables });
  for (let id = 0; id < 200; id++) {
    const post = randomPost(random, id);
    const values = Object.values({ ...post, tags: JSON.stringify(post.tags) }).map(forSqlite);
    sqlite.prepare('insert into posts values (?, ?, ?, ?, ?, ?)').run(...values);
    store.transact((tx) => tx.posts.insert(post));
  }
  const view = store.now();
  const textsOf = (row: object) => Object.values(row).map((value) => String(forSqlite(value)));
  for (let i = 0; i < runs(300); i++) {
    // From then on, the view is a past state.
    if (i === 100) for (let id = 0; id < 300; id += 2) store.transact((tx) => tx.posts.put(randomPost(random, id)));
    const [where, condition] = random.pick([...CONDITIONS]);
    const [measure, aggregate] = random.pick([...MEASURES]);
    const hasElements = random.bool(0.3);
    const keys = [
      ...(random.bool(0.5) ? [random.pick(KEYS)] : []),
      ...(hasElements ? [[{ each: 'tags' }, 'tag']] : []),
    ];
    const groupBy = keys.length > 0 ? keys.map(([key], k) => ({ [`key${k}`]: key })) : undefined;
    const result = queryOn(tables).parse({ from: 'posts', where, groupBy, measures: { measure } })(view);
    const columns = keys.map(([, sql]) => sql as string);
    const text = `select ${[...columns, aggregate].join()} from ${hasElements ? WITH_ELEMENTS : 'posts'}
      where ${condition} ${groupBy ? `group by ${columns.join()} order by ${columns.join()}` : ''}`;
    expect(([result].flat() as object[]).map(textsOf), text).toEqual(sqlite.prepare(text).raw().all().map(textsOf));
  }
});
