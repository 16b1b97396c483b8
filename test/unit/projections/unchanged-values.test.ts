// A fold compares the values of `before` and `after` by identity.
import * as t from 'io-ts';
import { createStore, openStore, projection, readAt, table, type Transaction } from 'memoir';
import { commandOn } from 'memoir/commands';
import { pipeline, put } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { filter, map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { markCommand } from '../../../src/fsm/command-encoding.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { idle } from '../../support/async/background-work.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { tableIn } from '../../support/state-machines/untyped-reads.js';

const Job = z.object({
  id: z.string(),
  status: z.string(),
  tags: z.array(z.string()),
  due: z.date(),
  logo: z.instanceof(Uint8Array),
  plan: z.object({ name: z.string(), tags: z.array(z.string()), steps: z.array(z.object({ n: z.number() })) }),
});
type Job = z.infer<typeof Job>;
const jobs = table(Job, { primaryKey: 'id' });
const Seen = z.object({ offset: z.number(), changed: z.string() });
const seen = table(Seen, { primaryKey: 'offset' });

const job = (): Job => ({
  id: 'j',
  status: 'new',
  tags: ['a'],
  due: new Date(1),
  logo: Uint8Array.of(1),
  plan: { name: 'p', tags: ['x'], steps: [{ n: 1 }, { n: 2 }] },
});

/** The paths of the objects that are not the same. */
function changedPaths(before: unknown, after: unknown, path = ''): string[] {
  if (typeof before !== 'object' || typeof after !== 'object' || before === after) return [];
  const [old, next] = [before, after] as [Record<string, unknown>, Record<string, unknown>];
  const nested = Object.keys(old).flatMap((name) => changedPaths(old[name], next[name], `${path}.${name}`));
  return path === '' ? nested : [path, ...nested];
}

const rowOf = (offset: number, before: unknown, after: unknown) => ({
  offset,
  changed: changedPaths(before, after).join(' '),
});

const fold = (name: string, source = 'jobs') =>
  projection({
    name,
    sources: { [source]: jobs },
    tables: { [name]: seen },
    on: {
      changes: {
        [source]: (tx, { before, after }, { offset }) => {
          if (before && after) tx[name]!.put(rowOf(offset, before, after));
        },
      },
    },
  });
const piped = pipeline({
  name: 'piped',
  sources: { jobs },
  tables: { piped: seen },
  pipe: ({ changes, saved }) =>
    changes.pipe(
      filter(({ kind }) => kind === 'update'),
      map(({ offset, before, after }) => put(saved.piped, rowOf(offset, before, after))),
    ),
});
const copies = projection({
  name: 'copies',
  sources: { jobs },
  tables: { copies: jobs },
  on: { changes: { jobs: (tx, { after }) => void tx.copies.put(after!) } },
});
const NAMES = ['folded', 'piped', 'chained'];
const projections = [fold('folded'), piped, copies, fold('chained', 'copies')];

type Tx = Transaction<{ jobs: typeof jobs }>;

/** Each write, with the objects that it changes. */
const WRITES: readonly (readonly [(rows: Tx['jobs']) => unknown, string])[] = [
  [(rows) => rows.update('j', { status: 'patched' }), ''],
  [(rows) => rows.update('j', { ...job(), status: 'equal copies' }), ''],
  [(rows) => rows.put({ ...job(), status: 'put' }), ''],
  [(rows) => rows.update('j', (row: Job) => ({ ...row, status: 'function' })), ''],
  [(rows) => [rows.delete('j'), rows.insert({ ...job(), status: 'inserted again' })], ''],
  [(rows) => [rows.update('j', { tags: [] }), rows.update('j', { tags: ['a'], status: 'changed back' })], ''],
  [(rows) => rows.update('j', { plan: { ...job().plan, name: 'q' } }), '.plan'],
  [
    (rows) => rows.put({ ...job(), plan: { ...job().plan, steps: [{ n: 1 }, { n: 3 }, { n: 4 }] } }),
    '.plan .plan.steps .plan.steps.1',
  ],
  [(rows) => rows.update('j', { tags: ['b'], due: new Date(2), logo: Uint8Array.of(2) }), '.tags .due .logo'],
];
const EXPECTED = WRITES.map(([, changed]) => changed);

const changedIn = (db: object, name: string) => Array.from(tableIn(db, name).scan(), (row) => row['changed']);
const allChanged = (db: object) => NAMES.map((name) => changedIn(db, name));

async function write(store: { transact(body: (tx: Tx) => unknown): unknown }): Promise<void> {
  await store.transact((tx) => tx.jobs.insert(job()));
  for (const [one] of WRITES) await store.transact((tx) => one(tx.jobs));
}

function inBlocks() {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test' });
}

describe('an unchanged value is the same object', () => {
  const options = { tables: { jobs } };

  it('in a transaction, and in a build from the batches in memory, also once they are encoded', async () => {
    using store = createStore({ ...options, projections });
    await write(store);
    expect(store.read(allChanged)).toEqual(NAMES.map(() => EXPECTED));
    for (const batches of [0, 7000]) {
      for (let i = 0; i < batches; i++) store.transact(() => {}, { evenEmpty: true });
      await idle();
      using built = await store.project(fold('built'));
      expect(built.read((db) => changedIn(db, 'built'))).toEqual(EXPECTED);
    }
    store.check();
  });

  it('in transactAsync', async () => {
    using store = createStore({ ...options, projections });
    await write({ transact: (body) => store.transactAsync((tx) => Promise.resolve(body(tx as never))) });
    expect(store.read(allChanged)).toEqual(NAMES.map(() => EXPECTED));
  });

  describe.each([
    ['a folder', () => fileLog({ dir: testFolder(), fsync: 'never' })],
    ['a shared log', inBlocks],
  ])('on %s', (_, newLog) => {
    const stored = { ...options, retain: 'all' } as const;

    it('in a rebuild and in the past', async () => {
      const log = newLog();
      {
        await using first = await openStore({ ...stored, log });
        await write(first);
      }
      await using store = await openStore({ ...stored, log, projections });
      expect(store.read(allChanged)).toEqual(NAMES.map(() => EXPECTED));
      expect(await readAt(store, 5, allChanged)).toEqual(NAMES.map(() => EXPECTED.slice(0, 4)));
    });

    it('after a restart, which repairs nothing', async () => {
      const log = newLog();
      const errors: unknown[] = [];
      const open = () => openStore({ ...stored, log, projections, onError: (error) => void errors.push(error) });
      {
        await using first = await open();
        await write(first);
      }
      await using store = await open();
      await store.transact((tx) => tx.jobs.update('j', { status: 'restarted' }));
      expect([store.read(allChanged), errors]).toEqual([NAMES.map(() => [...EXPECTED, '']), []]);
    });
  });

  it('if a read adds the keys that its codec requires', () => {
    const Note = t.type({ text: t.union([t.string, t.undefined]) });
    const notes = table(t.type({ id: t.string, n: t.number, note: Note }), { primaryKey: 'id' });
    const changed: unknown[] = [];
    const watching = projection({
      name: 'watching',
      sources: { notes },
      tables: { seen },
      on: { changes: { notes: (_, { before, after }) => void changed.push(before && before.note !== after!.note) } },
    });
    using store = createStore({ tables: { notes }, projections: [watching] });
    for (const n of [1, 2]) store.transact((tx) => tx.notes.put({ id: 'a', n, note: { text: undefined } }));
    expect(changed.at(-1)).toBe(false);
  });

  it('and a fold can modify neither `before` nor the stored bytes', () => {
    const frozen: boolean[] = [];
    const modifying = projection({
      name: 'modifying',
      sources: { jobs },
      tables: { seen },
      on: {
        changes: {
          jobs(_, { before }) {
            if (before === undefined) return;
            frozen.push([before, before.plan, before.plan.steps].every((one) => Object.isFrozen(one)));
            before.logo[0] = 9;
          },
        },
      },
    });
    using store = createStore({ ...options, projections: [modifying] });
    store.transact((tx) => tx.jobs.insert(job()));
    store.transact((tx) => WRITES[7]![0](tx.jobs));
    expect([frozen.at(-1), store.now().jobs.get('j')!.logo, store.asOf(1).jobs.get('j')]).toEqual([
      true,
      job().logo,
      job(),
    ]);
  });
});

it('a fold gets copies in an entry of 0.14, and the same objects after the switch of the rules', () => {
  const save = commandOn({ jobs })(z.string(), (tx, status) => void tx.jobs.put({ ...job(), status }));
  using fsm = createFsm({ tables: { jobs }, projections: [fold('folded')], commands: { save } });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  propose(markCommand(fsm.encode('save', 'a'), 2));
  propose(fsm.encode('save', 'b'));
  for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
  propose(fsm.encode('save', 'c'));
  expect(changedIn(fsm.store.now(), 'folded')).toEqual([expect.stringContaining('.logo'), '']);
});
