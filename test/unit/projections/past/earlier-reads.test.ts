// What `history` and `diff` return inside a command of 0.12. The expected values are those of 0.12 itself.
import * as t from 'io-ts';
import { createStore, openStore, projection, table, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const Note = t.strict({ id: t.string, n: t.number });
const tables = { notes: table(Note, { primaryKey: 'id' }) };
const copies = (version = 1) =>
  projection({
    name: 'copies',
    version,
    from: 'log',
    sources: tables,
    tables: { copies: table(Note, { primaryKey: 'id' }) },
    on: { changes: { notes: (tx, { after }) => void tx.copies.put({ id: after!.id, n: after!.n * version }) } },
  });

type Copying = Pick<ReturnType<typeof createStore<typeof tables>>, 'history' | 'diff'>;

type Shown = readonly { offset?: number; table?: string; after?: { n: number } | undefined }[];

/** The offsets and values that a read returns, or the reason or code of its error. Only a command gets it at once. */
function shown(read: () => Shown | Promise<Shown>): string | Promise<string> {
  const textOf = (changes: Shown) => changes.map((one) => `${one.offset ?? one.table}:${one.after?.n}`).join(' ');
  const codeOf = (error: unknown) => (error as MemoirError).reason ?? (error as MemoirError).code;
  try {
    const changes = read();
    return changes instanceof Promise ? changes.then(textOf, codeOf) : textOf(changes);
  } catch (error) {
    return codeOf(error);
  }
}

const history = (store: object, id: string, range = {}) =>
  shown(() => (store as Copying).history('copies' as 'notes', id, range));
const diff = (store: object, from: number, to: number) => shown(() => (store as Copying).diff(from, to));

describe('for a projection that was stale', () => {
  /** Batches 1 to 3 write `a`, `b` and `a`. The next release rebuilds the projection, and then writes both rows. */
  async function afterRebuild(before: object, after: object) {
    const dir = testFolder();
    const options = { tables, projections: [copies()], projectionPast: 'recorded', onError() {} } as const;
    const open = (more: object) => openStore({ ...options, log: fileLog({ dir }), ...more });
    await using old = await open(before);
    for (const [n, id] of ['a', 'b', 'a'].entries()) await old.transact((tx) => tx.notes.put({ id, n: n + 1 }));
    await old.close();
    const store = await open({ ...after, ...olderRules({}) });
    await store.transact((tx) => ['a', 'b'].map((id) => tx.notes.put({ id, n: 5 })));
    return store;
  }

  const migrate = { notes: { 2: ({ id, n }: t.TypeOf<typeof Note>) => ({ id, n: id === 'a' ? 10 * n : n }) } };

  it('a history leaves out the stale versions of a corrected row, and refuses only an explicit range', async () => {
    await using store = await afterRebuild({}, { migrate });
    const reads = () => ({
      corrected: history(store, 'a'),
      unchanged: history(store, 'b'),
      explicit: history(store, 'a', { from: 1 }),
      explicitUnchanged: history(store, 'b', { from: 1 }),
      endingStale: history(store, 'a', { to: 3 }),
      explicitEndingStale: history(store, 'b', { from: 1, to: 3 }),
      fromRebuild: history(store, 'a', { from: 4 }),
      empty: history(store, 'a', { from: store.head + 1 }),
    });
    expect((await store.transact(reads)).result).toMatchInlineSnapshot(`
      {
        "corrected": "4:30 5:5",
        "empty": "",
        "endingStale": "1:1 3:3",
        "explicit": "ProjectionStale",
        "explicitEndingStale": "ProjectionStale",
        "explicitUnchanged": "2:2 5:5",
        "fromRebuild": "4:30 5:5",
        "unchanged": "2:2 5:5",
      }
    `);
    expect([await history(store, 'a'), await history(store, 'b')]).toEqual(['ProjectionStale', 'ProjectionStale']);
  });

  it('a diff has the recorded changes', async () => {
    await using store = await afterRebuild({}, { migrate });
    const reads = () => [diff(store, 1, 3), diff(store, 3, 4)];
    expect((await store.transact(reads)).result).toMatchInlineSnapshot(`
      [
        "notes:2 copies:2 notes:30 copies:3",
        "copies:30",
      ]
    `);
    expect(await Array.fromAsync(reads())).toEqual(['ProjectionStale', 'ProjectionStale']);
  });

  it('a table that did not exist yet does not count as stale', async () => {
    await using store = await afterRebuild({ projections: [] }, {});
    const reads = () => [history(store, 'a', { from: 1 }), history(store, 'a', { from: 1, to: 3 })];
    expect((await store.transact(reads)).result).toMatchInlineSnapshot(`
      [
        "4:3 5:5",
        "",
      ]
    `);
    expect(await Array.fromAsync(reads())).toEqual(['ProjectionStale', 'ProjectionStale']);
  });
});

describe('for a past that cannot be recomputed', () => {
  /** Batch 4 rebuilds the projection, and batch 1 is deleted. */
  async function withoutFirstBatch() {
    const options = { tables, projections: [copies()], projectionPast: 'recomputed', onError() {} } as const;
    const store = createStore({ ...options, ...olderRules({}) });
    const put = (n: number) => store.transact((tx) => tx.notes.put({ id: 'a', n }));
    for (const n of [1, 2, 3]) put(n);
    await store.rebuild(copies(2));
    put(5);
    store.compact(2);
    return store;
  }

  it('a history begins after it, and refuses only an explicit range', async () => {
    const store = await withoutFirstBatch();
    const reads = () => [history(store, 'a'), history(store, 'a', { from: 2 })];
    expect(store.transact(reads).result).toMatchInlineSnapshot(`
      [
        "5:10",
        "NotRecomputable",
      ]
    `);
    expect(await Array.fromAsync(reads())).toEqual(['OffsetCompacted', 'NotRecomputable']);
  });

  it('a diff leaves the table out', async () => {
    const store = await withoutFirstBatch();
    const reads = () => [diff(store, 2, 5), diff(store, 5, 2)];
    expect(store.transact(reads).result).toMatchInlineSnapshot(`
      [
        "notes:5",
        "notes:2",
      ]
    `);
    expect(await Array.fromAsync(reads())).toEqual(['NotRecomputable', 'NotRecomputable']);
  });
});
