import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, projection, readAt, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { StandaloneProjection } from '../../../../src/projections/building/standalone-projection.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const BATCHES = 200;
const Item = t.strict({ id: t.number, value: t.number });
const items = table(Item, { primaryKey: 'id' });
const calls = table(t.strict({ offset: t.number, text: t.string }), {
  primaryKey: 'offset',
  indexes: { byText: ['text'] },
});
const tables = { folded: items, read: items, unused: items };
const events = { Paid: Item, Unused: Item };

/** Records everything that its folds can see. */
const recorder = (version: number) =>
  projection({
    name: 'recorder',
    version,
    sources: { folded: items, read: items },
    events: { Paid: Item },
    tables: { calls },
    on: {
      changes: {
        folded: (tx, change, batch) =>
          void tx.calls.put({ offset: batch.offset, text: JSON.stringify([change, batch]) }),
      },
      Paid(tx, { data }, batch) {
        tx.calls.put({ offset: batch.offset, text: JSON.stringify([data, batch, tx.random(), tx.read.get(data.id)]) });
      },
    },
  });

const copier = projection({
  name: 'copier',
  sources: { calls },
  tables: { copies: calls },
  on: { changes: { calls: (tx, { after }) => void tx.copies.put(after!) } },
});

const optionsFor = (dir: string) =>
  ({ tables, events, log: fileLog({ dir, fsync: 'never' }), retain: 'all', projectionPast: 'recomputed' }) as const;

/** Returns the rows that the transactions have folded. */
async function write(dir: string) {
  await using store = await openStore({ ...optionsFor(dir), projections: [recorder(1)] });
  const commit = (value: number) =>
    store.transact(
      (tx) => {
        const item = { id: value % 7, value };
        tx.unused.put(item);
        tx.emit(value % 4 === 0 ? 'Paid' : 'Unused', item);
        if (value % 4 === 1) tx.folded.put(item);
        if (value % 4 === 2) tx.read.put(item);
        if (value % 20 === 3) tx.read.delete(item.id);
      },
      { meta: { value } },
    );
  await Promise.all(Array.from({ length: BATCHES }, (_, value) => commit(value)));
  await store.saveSnapshot();
  return store.read((db) => [...db.calls.scan('byText')]);
}

/** Returns a function that counts the batches with unused data which builds have received since its last call. */
function watchUnused(): () => number {
  const spies = (['buildFold', 'buildChanges'] as const).map((name) => vi.spyOn(StandaloneProjection.prototype, name));
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  return () => {
    const batches = spies.flatMap((spy) => spy.mock.calls.splice(0).flat());
    expect(batches.length).toBeGreaterThan(BATCHES / 4);
    return batches.filter(({ changes }) => changes.some((change) => change.table === 'unused')).length;
  };
}

describe.each([
  ['shorter', 2 * BATCHES],
  ['longer', 5],
])('a log that is %s than `keep`', (_, batches) => {
  it('gives rebuilds, chains and the recomputed past all that their folds see, and skips the rest', async () => {
    const dir = testFolder();
    const expected = await write(dir);
    const unused = watchUnused();
    await using store = await openStore({ ...optionsFor(dir), keep: { batches }, projections: [recorder(2), copier] });
    expect(store.read((db) => [...db.calls.scan('byText')])).toEqual(expected);
    expect(store.read((db) => [...db.copies.scan('byText')])).toEqual(expected);
    // The first batch has system sequences, and so is decoded whole.
    expect(unused()).toBeLessThan(10);
    const past = await readAt(store, 150, (db) => [...db.copies.scan('byText')]);
    expect(past).toEqual(expected.filter(({ offset }) => offset <= 150));
    expect(unused()).toBeLessThan(10);
    const built = await store.project(copier);
    expect(built.read((db) => [...db.copies.scan('byText')])).toEqual(expected);
    expect(unused()).toBeLessThan(10);
  });
});
