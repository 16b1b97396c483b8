// The tables that all programs have, and their writes. Keys and texts are few, and some contain others.
import * as t from 'io-ts';

import { date } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { feature } from '../harness/feature.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { rowsOf } from '../harness/model.js';
import { statement, step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import type { Script } from '../harness/transactions.js';
import { MINUTE, START, type World } from '../harness/world.js';

export const KEYS = {
  people: ['anna', 'anna-lena', 'hanna', 'bo'],
  sessions: ['s1', 's11', 's2'],
  orders: ['o1', 'o11', 'o2', 'o3', 'o4'],
};
export const CITIES = ['York', 'New York', 'Yorkshire', 'Rom'];
export const MAILS = ['ann@example.org', 'jo.ann@example.org', 'hann@example.org'];
export const ACTORS = ['ada', 'adam'];

/** What events and `meta` say. */
export const TEXTS = [...KEYS.people, ...CITIES, ...MAILS, 'Ann@Example.org', 'from York to ann@example.org', 'hello'];

export type TableName = keyof typeof KEYS;

const orNull = (codec: t.Mixed) => t.union([codec, t.null]);

export const drawTable = (random: TestRandom): TableName =>
  random.pick(['people', 'people', 'sessions', 'orders', 'orders', 'orders']);

/** Mostly the key of a row that exists. */
export function drawKey(random: TestRandom, { model }: World, table: TableName): string {
  const present = Object.keys(model.last.state[table] ?? {});
  return random.pick(present.length > 0 && random.bool(0.85) ? present : KEYS[table]);
}

/** The fields of a row but its key, with times in minutes. */
function drawFields(random: TestRandom, world: World, table: TableName): Row {
  const maybe = <A>(value: A): A | null => (random.bool(0.75) ? value : null);
  const referTo = (other: TableName): string | null =>
    rowsOf(world.model.last.state, other).length > 0 || random.bool(0.2) ? maybe(drawKey(random, world, other)) : null;
  const soon = (world.time - START) / MINUTE + random.between(0, 5);
  if (table === 'people') return { city: random.pick(CITIES), mail: maybe(random.pick(MAILS)) };
  if (table === 'sessions') return { person: referTo('people'), until: maybe(soon) };
  const [price, tags] = [maybe(random.between(0, 6)), random.pick([[], ['gift'], ['gift', 'gift wrap']])];
  return { person: referTo('people'), session: referTo('sessions'), price, due: soon, tags };
}

export function drawScript(random: TestRandom, world: World): Script {
  const meta = {
    actor: random.pick(ACTORS),
    ...(random.bool(0.3) && { note: random.pick(TEXTS) }),
    ...(random.bool(0.2) && { person: random.pick(KEYS.people), age: 36 }),
  };
  return { calls: world.transactions.drawCalls(random, false, true), meta, ...(random.bool(0.2) && { throws: true }) };
}

export const rows = feature({
  name: 'rows',
  start(world, tookEffect) {
    /** Passes a new object with Dates for the minutes. */
    function pass(fields: Row, write: (row: Row) => Row): Row {
      const row: Record<string, unknown> = structuredClone(fields);
      for (const name of ['until', 'due'])
        if (typeof row[name] === 'number') row[name] = new Date(START + row[name] * MINUTE);
      const stored = write(row);
      world.share(row, 'argument');
      tookEffect();
      return stored;
    }
    const drawRow = (random: TestRandom) => {
      const table = drawTable(random);
      return { table, row: { id: random.pick(KEYS[table]), ...drawFields(random, world, table) } };
    };
    const drawTarget = (random: TestRandom) => {
      const table = drawTable(random);
      return { table, key: drawKey(random, world, table) };
    };
    return {
      tables(plans) {
        const [id, person] = [t.string, orNull(t.string)];
        plans['people'] = { fields: { id, city: t.string, mail: orNull(t.string) }, options: {} };
        plans['sessions'] = { fields: { id, person, until: orNull(date) }, options: {} };
        plans['orders'] = {
          fields: { id, person, session: person, price: orNull(t.number), due: date, tags: t.array(t.string) },
          options: { indexes: { byPrice: ['price'], byPerson: ['person'] } },
        };
      },
      statements: {
        put: statement({ weight: 6, draw: drawRow, run: (tx, { table, row }) => pass(row, (r) => tx[table]!.put(r)) }),
        insert: statement({ draw: drawRow, run: (tx, { table, row }) => pass(row, (r) => tx[table]!.insert(r)) }),
        update: statement({
          weight: 2,
          draw(random) {
            const target = drawTarget(random);
            const field = random.pick(Object.entries(drawFields(random, world, target.table)));
            return { ...target, patch: Object.fromEntries([field]) };
          },
          run: (tx, { table, key, patch }) => pass(patch, (fields) => tx[table]!.update(key, fields)),
        }),
        raise: statement({
          draw: (random) => drawKey(random, world, 'orders'),
          run: (tx, key) => tx['orders']!.update(key, (row) => ({ ...row, price: Number(row['price']) + 1 })),
        }),
        delete: statement({ weight: 2, draw: drawTarget, run: (tx, { table, key }) => tx[table]!.delete(key) }),
        get: statement({ draw: drawTarget, run: (tx, { table, key }) => tx[table]!.get(key) }),
        scan: statement({ weight: 0.5, draw: drawTable, run: (tx, table) => [...tx[table]!.scan()] }),
      },
      steps: {
        write: step({
          weight: 16,
          overlaps: true,
          draw: (random) => drawScript(random, world),
          run: (script) => world.transactions.send(script),
        }),
      },
      checkView(db, offset) {
        for (const table of Object.keys(world.tables)) {
          const expected = rowsOf(world.model.stateAt(offset), table);
          const found = [...db[table]!.scan()];
          expectTrue('a row is not frozen', found.every(Object.isFrozen), found);
          expectMatch(`the rows of ${table}`, world.share(found), expected);
        }
      },
      finish() {
        for (const store of world.stores) store.check({ report: true });
      },
    };
  },
});
