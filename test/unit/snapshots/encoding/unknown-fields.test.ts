import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { openStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const Level = t.keyof({ high: null, low: null });
const Older = t.strict({ id: t.string, was: Level });
const Newer = t.intersection([Older, t.partial({ level: Level, tags: t.array(t.strict({ name: t.string })) })]);
const older = { tasks: table(Older, { primaryKey: 'id' }) };
const newer = { tasks: table(Newer, { primaryKey: 'id' }) };

let dir: string;
beforeEach(() => void (dir = testFolder()));

const options = () => ({ log: fileLog({ dir, keep: { batches: 2 } }), retain: { batches: 2 }, stateHash: true });
const openOlder = (more = {}) => openStore({ tables: older, ...options(), ...more });
const openNewer = () => openStore({ tables: newer, ...options() });
const full = (id: string) => ({ id, was: 'low' as const, level: 'high' as const, tags: [{ name: `tag of ${id}` }] });

/** Writes two rows before a snapshot, and two after it. */
async function fill(): Promise<void> {
  const store = await openNewer();
  await store.transact((tx) => ['a', 'b'].map((id) => tx.tasks.insert(full(id))));
  await store.saveSnapshot();
  await store.transact((tx) => ['c', 'd'].map((id) => tx.tasks.insert(full(id))));
  await store.close();
}

const rowsNow = async () => {
  const store = await openNewer();
  const rows = [...store.now().tasks.scan()];
  store.check();
  await store.close();
  return rows;
};

describe('a field that the program does not define', () => {
  it.each([false, true])('keeps its values while the program updates rows (snapshots: %s)', async (saves) => {
    await fill();
    for (const was of ['high', 'low', 'high'] as const) {
      const store = await openOlder();
      expect(store.now().tasks.get('a')).toEqual({ id: 'a', was: was === 'high' ? 'low' : 'high' });
      await store.transact((tx) => [tx.tasks.update('a', { was }), tx.tasks.put({ id: 'c', was })]);
      if (saves) await store.saveSnapshot();
      const read = await readSnapshot(await store.snapshot().toBytes(), { codec: avro });
      expect(read.stateHash).toBe(store.stateHash());
      store.check();
      await store.close();
    }
    const changed = { was: 'high' };
    expect(await rowsNow()).toEqual([{ ...full('a'), ...changed }, full('b'), { ...full('c'), ...changed }, full('d')]);
  });

  it.each<[string, t.Mixed, unknown, t.Mixed, unknown]>([
    ['more values', t.keyof({ b: null }), 'b', t.keyof({ a: null, b: null }), 'a'],
    ['fractions', t.Int, 5, t.number, 0.5],
    ['null', t.string, 'x', t.union([t.string, t.null]), null],
    ['another field', t.strict({ p: t.string }), { p: 'x' }, t.partial({ p: t.string, q: t.Int }), { q: 1 }],
  ])('keeps its values if its type was extended by %s', async (_, first, old, second, recent) => {
    const openWith = (x: t.Mixed) => {
      const row = t.intersection([Older, t.partial({ x })]);
      return openStore({ tables: { tasks: table(row, { primaryKey: 'id' }) }, ...options() });
    };
    const write = async (id: string, codec: t.Mixed, x: unknown) => {
      const store = await openWith(codec);
      await store.transact((tx) => tx.tasks.insert({ id, was: 'low', x }));
      await store.close();
    };
    await write('a', first, old);
    await write('b', second, recent);
    const store = await openOlder();
    await store.transact((tx) => ['a', 'b'].map((id) => tx.tasks.update(id, { was: 'high' })));
    await store.saveSnapshot();
    await store.close();
    const last = await openWith(second);
    const changed = { was: 'high' };
    expect([...last.now().tasks.scan()]).toEqual([
      { id: 'a', ...changed, x: old },
      { id: 'b', ...changed, x: recent },
    ]);
    await last.close();
  });

  it('is absent from rows that the program inserts', async () => {
    await fill();
    const store = await openOlder();
    await store.transact((tx) => tx.tasks.delete('a'));
    await store.transact((tx) => tx.tasks.insert({ id: 'a', was: 'low' }));
    await store.saveSnapshot();
    await store.close();
    expect((await rowsNow())[0]).toEqual({ id: 'a', was: 'low' });
  });

  it('is deleted by the option drop and a snapshot', async () => {
    await fill();
    const store = await openOlder({ drop: ['tasks.level'] });
    for (let n = 0; n < 3; n++) {
      await store.transact((tx) => tx.tasks.update('a', { was: n === 1 ? 'low' : 'high' }));
      await store.saveSnapshot();
    }
    await store.close();
    expect((await rowsNow())[1]).toEqual({ id: 'b', was: 'low', tags: full('b').tags });
  });

  it('does not interfere with migrations', async () => {
    await fill();
    const first = await openOlder();
    await first.transact((tx) => tx.tasks.update('a', { was: 'high' }));
    await first.saveSnapshot();
    await first.transact((tx) => tx.tasks.update('a', { was: 'low' }));
    await first.saveSnapshot();
    await first.close();
    const wider = { tasks: table(t.strict({ id: t.string, was: Level, n: t.Int }), { primaryKey: 'id' }) };
    const migrate = { tasks: { 2: (row: object) => ({ ...row, n: 1 }) } };
    const second = await openStore({ tables: wider, migrate, ...options() });
    expect(second.now().tasks.get('b')).toEqual({ id: 'b', was: 'low', n: 1 });
    await second.saveSnapshot();
    await second.close();
  });
});
