import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { createStore, openStore, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { BatchDecoder } from '../../../src/log/format/batch-coder.js';
import { testFolder } from '../../support/folders/temporary-folders.js';

const Cell = t.strict({ text: t.string, y: t.Int, x: t.Int, note: t.string });
const tables = {
  cells: table(Cell, { primaryKey: ['x', 'y'] }),
  texts: table(Cell, { primaryKey: 'text' }),
  flags: table(t.strict({ id: t.boolean, n: t.number }), { primaryKey: 'id' }),
};
const options = { tables, events: { Paid: t.strict({ sum: t.number }) } };
const create = () => createStore({ ...options, keep: 'all' });
type Tx = Parameters<Parameters<ReturnType<typeof create>['transact']>[0]>[0];

const cells = Array.from({ length: 100 }, (_, i) => ({ text: `é${i}`, x: i % 10, y: Math.floor(i / 10), note: '' }));

/** Each batch inserts, updates and deletes other rows. */
const bodyOf = (round: number) => (tx: Tx) => {
  for (const [i, cell] of cells.entries()) {
    const row = { ...cell, note: `${round}` };
    tx.cells.put(row);
    tx.texts.put(row);
    if ((i + round) % 3 > 0) continue;
    tx.cells.delete([cell.x, cell.y]);
    tx.texts.delete(cell.text);
  }
  tx.flags.put({ id: round % 2 === 0, n: round });
  tx.emit('Paid', { sum: round }, { stream: 'account' });
};

/** A folder whose batches are not in memory, and a store in memory with the same batches. */
async function open() {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  const first = await openStore({ ...options, log });
  const expected = create();
  for (let round = 0; round < 5; round++) {
    await first.transact(bodyOf(round), { meta: { round } });
    expected.transact(bodyOf(round), { meta: { round } });
  }
  await first.saveSnapshot();
  await first.close();
  const store = await openStore({ ...options, log, keep: { batches: 0 }, retain: 'all' });
  onTestFinished(() => store.close());
  onTestFinished(() => void vi.restoreAllMocks());
  return { store, expected };
}

const withoutTimes = (changes: readonly object[]) => changes.map((change) => ({ ...change, at: 0, id: undefined }));

it('the history of each row in a folder equals that in memory', async () => {
  const { store, expected } = await open();
  for (const { x, y, text } of cells) {
    expect(withoutTimes(await store.history('cells', [x, y]))).toEqual(withoutTimes(expected.history('cells', [x, y])));
    expect(withoutTimes(await store.history('texts', text))).toEqual(withoutTimes(expected.history('texts', text)));
  }
  expect(withoutTimes(await store.history('flags', true))).toEqual(withoutTimes(expected.history('flags', true)));
});

it('the history of a row decodes only its own changes', async () => {
  const { store } = await open();
  await store.history('texts', 'é0');
  const readChange = vi.spyOn(BatchDecoder.prototype, 'readChange');
  const changes = await store.history('texts', 'é7');
  expect([changes.length, readChange.mock.calls.length]).toEqual([5, 5]);
});

it('reading the old events of a stream decodes no rows', async () => {
  const { store } = await open();
  await store.history('texts', 'é0');
  const readChange = vi.spyOn(BatchDecoder.prototype, 'readChange');
  expect(await Array.fromAsync(store.stream('account').read(), ({ data }) => data.sum)).toEqual([0, 1, 2, 3, 4]);
  expect(readChange).not.toHaveBeenCalled();
});
