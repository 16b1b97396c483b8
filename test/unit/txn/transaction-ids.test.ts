import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import {
  createStore,
  openReplica,
  openStore,
  readSnapshot,
  table,
  type Batch,
  type OpenOptions,
} from '../../../src/entries/index.js';
import { fileLog, type FileLogOptions } from '../../../src/entries/log-file.js';
import { goldenTables } from '../../compatibility/golden/generators/formats/history.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const tables = { items: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

let dir: string;
beforeEach(() => void (dir = testFolder()));

type Options = Partial<OpenOptions<typeof tables>>;
const open = (options: Options = {}, log: Partial<FileLogOptions> = {}) =>
  openStore({ tables, log: fileLog({ dir, fsync: 'never', ...log }), ...options });
type Store = Awaited<ReturnType<typeof open>>;

const put = async (store: Store, id: string, text: string, name?: string) => {
  const options = name === undefined ? {} : { id: name };
  return (await store.transact((tx) => tx.items.put({ id, text }), options)) as Batch<typeof tables> & {
    result: unknown;
  };
};
const repeat = (store: Store, id: string) => store.transact(() => expect.unreachable(), { id });
const newestSnapshot = () => {
  const names = readdirSync(dir).filter((name) => name.startsWith('snapshot-'));
  return new Uint8Array(readFileSync(join(dir, names.toSorted().at(-1)!)));
};

describe('a snapshot', () => {
  it('stays small after many writes to a row, and contains no deleted rows', async () => {
    await using store = await open();
    const writes = Array.from({ length: 2000 }, (_, n) => put(store, 'a', `secret ${n}`.padEnd(1000, '.')));
    await Promise.all(writes);
    await store.transact((tx) => tx.items.delete('a'));
    await put(store, 'b', 'public');
    await store.saveSnapshot();
    const bytes = newestSnapshot();
    expect(bytes.length).toBeLessThan(4000);
    expect(Buffer.from(bytes).includes('secret')).toBe(false);
  });

  it('contains the newest batch, and of older batches only the ids that callers set', async () => {
    const store = await open();
    await put(store, 'a', 'one', 'first');
    const { id } = await put(store, 'a', 'two');
    const newest = await put(store, 'b', 'three');
    await store.saveSnapshot();
    await store.close();
    const bytes = newestSnapshot();
    expect([id!, 'first'].map((text) => Buffer.from(bytes).includes(text))).toEqual([false, true]);
    const copy = createStore({ tables, snapshot: await readSnapshot(bytes, { codec: avro }) });
    const { result: _, ...batch } = newest;
    expect(copy.lastBatch()).toEqual(batch);
    expect(copy.transact(() => expect.unreachable(), { id: 'first' })).toMatchObject({ offset: 1, changes: [] });
  });
});

describe('a generated id', () => {
  it.each(['all', { batches: 0 }, { bytes: 0 }] as const)('is found after reopening with keep %j', async (keep) => {
    const store = await open({ keep, retain: keep });
    const batches = [await put(store, 'a', 'one'), await put(store, 'a', 'two')];
    await store.close();
    await using again = await open({ keep, retain: keep });
    for (const { id, offset } of batches) expect(await repeat(again, id!)).toMatchObject({ offset, repeated: true });
    expect(again.head).toBe(2);
  });

  it('is found as long as the log has its batch, even if idWindow is 0', async () => {
    const store = await open({ idWindow: 0 });
    const { id, changes } = await put(store, 'a', 'one');
    await put(store, 'b', 'two');
    expect(await repeat(store, id!)).toMatchObject({ offset: 1, changes });
    await store.saveSnapshot();
    await store.close();
    await using again = await open({ idWindow: 0 });
    expect(await repeat(again, id!)).toMatchObject({ offset: 1, changes, hasGeneratedId: true });
  });

  it('counts as explicit if the caller passes it, so it deduplicates retries after its batch is dropped', async () => {
    await using store = await open({ retain: { batches: 1 } });
    const id = '0'.repeat(31) + '2';
    expect(await put(store, 'a', 'one', id)).toMatchObject({ offset: 1, id });
    expect((await store.batch(1)).hasGeneratedId).toBeUndefined();
    await put(store, 'b', 'two');
    store.compact(2);
    expect(await repeat(store, id)).toMatchObject({ offset: 1, changes: [] });
  });

  it('does not affect the state hash of a store or a replica', async () => {
    const clock = () => 1000;
    const store = await open({ stateHash: true, clock });
    await put(store, 'a', 'one', 'first');
    await put(store, 'b', 'two');
    const copy = createStore({ tables, stateHash: true, clock });
    copy.transact((tx) => tx.items.put({ id: 'a', text: 'one' }), { id: 'first' });
    copy.transact((tx) => tx.items.put({ id: 'b', text: 'two' }));
    const replica = openReplica({ tables, stateHash: true });
    for (const offset of [1, 2]) replica.apply(JSON.parse(JSON.stringify(await store.batch(offset))));
    expect([store.stateHash(), replica.store.stateHash()]).toEqual([copy.stateHash(), copy.stateHash()]);
    await store.close();
    await using again = await open({ stateHash: true });
    expect(again.stateHash()).toBe(copy.stateHash());
  });
});

describe('an id set by the caller', () => {
  it('returns its batch, without the changes once the log has dropped it', async () => {
    const options = { retain: { batches: 2 } };
    const store = await open(options, { segmentBytes: 1 });
    const { at, changes } = await put(store, 'a', 'one', 'mine');
    expect(await repeat(store, 'mine')).toMatchObject({ offset: 1, at, changes });
    for (let n = 0; n < 3; n++) {
      await put(store, 'b', `${n}`);
      await store.saveSnapshot();
    }
    await store.close();
    await fileLog({ dir }).compact({ keep: 2 });
    await using again = await open(options);
    const withoutChanges = { offset: 1, at, id: 'mine', meta: {}, changes: [], events: [], repeated: true };
    expect(await repeat(again, 'mine')).toEqual(withoutChanges);
  });

  it('is assumed for all batches of format 1, and new batches use a newer format', async () => {
    cpSync(join(root, 'test/compatibility/golden/format-1/avro'), dir, { recursive: true });
    const openOld = () => openStore({ tables: goldenTables, log: fileLog({ dir }) });
    const store = await openOld();
    await store.transact((tx) => tx.nextId('s'));
    await store.close();
    await using again = await openOld();
    const kinds = await Array.fromAsync({ length: 6 }, async (_, i) => (await again.batch(i + 1)).hasGeneratedId);
    expect(kinds).toEqual([...Array.from({ length: 5 }), true]);
    const formats = readdirSync(dir)
      .filter((name) => name.startsWith('log-'))
      .map((name) => /memoir\.format.(\d+)/.exec(readFileSync(join(dir, name), 'latin1'))?.[1]);
    expect(formats).toEqual(['1', '10']);
  });
});
