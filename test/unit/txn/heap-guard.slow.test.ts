import * as t from 'io-ts';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { createStore, projection, table, type Transaction } from '../../../src/entries/index.js';
import { decodeCommand, encodeCommand, markCommand } from '../../../src/fsm/command-encoding.js';
import { heap } from '../../../src/platform/runtime/heap.js';

const docs = table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' });
const tables = { docs };
const text = 'x'.repeat(500_000);
const TOO_LARGE = { code: 'BatchTooLarge', reason: 'TransactionTooLarge' };

/** Nine rows take more than a 32nd of the heap. */
function write(tx: Transaction<typeof tables>, count: number): void {
  for (let id = 0; id < count; id++) tx.docs.put({ id, text });
}

const command = commandOn(tables);
const commands = {
  write: command(t.number, write),
  count: command(t.array(t.string), (tx, names) => names.map((name) => tx.nextId(name))),
};

beforeEach(() => {
  vi.spyOn(heap, 'limit', 'get').mockReturnValue(2 ** 27);
  vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
  onTestFinished(() => void vi.restoreAllMocks());
});

it('refuses only a large transaction in a full heap, and no deletion', async () => {
  const store = createStore({ tables, commands });
  await expect(store.run('write', 20)).rejects.toMatchObject({ code: 'BatchTooLarge' });
  expect(store.transact((tx) => write(tx, 8)).changes).toHaveLength(8);
  vi.mocked(heap.hasRoomFor).mockReturnValue(true);
  store.transact((tx) => write(tx, 40));
  vi.mocked(heap.hasRoomFor).mockReturnValue(false);
  expect(store.transact((tx) => tx.docs.deleteRange({})).result).toBe(40);
});

it('fails an asynchronous transaction whose body catches the refusal', async () => {
  const store = createStore({ tables });
  const running = store.transactAsync(async (tx) => {
    await Promise.try(() => write(tx as never, 20)).catch(() => undefined);
  });
  await expect(running).rejects.toMatchObject(TOO_LARGE);
  expect(store.head).toBe(0);
});

it('refuses no fold', () => {
  const events = { Asked: t.strict({}) };
  const copies = projection({ name: 'copies', events, tables, on: { Asked: (tx) => write(tx as never, 20) } });
  const store = createStore({ events, projections: [copies] });
  expect(store.transact((tx) => tx.emit('Asked', {})).changes).toHaveLength(20);
});

it('refuses no entry of a machine', () => {
  const fsm = createFsm({ tables, commands });
  expect(fsm.apply({ index: 1, term: 1, data: fsm.encode('write', 20) }).status).toBe('accepted');
});

it('limits the names of sequences by batchChangesMax, but not in an entry of 0.13', () => {
  const apply = (names: string[], version: number) => {
    const fsm = createFsm({ tables, commands, batchChangesMax: 2 });
    const data = markCommand(encodeCommand(decodeCommand(fsm.encode('count', names))!), version);
    return fsm.apply({ index: 1, term: 1, data });
  };
  expect(apply(['a', 'b', 'a', 'b'], 2)).toMatchObject({ value: [1, 1, 2, 2] });
  expect(apply(['a', 'b', 'c'], 2)).toMatchObject({ code: 'BatchTooLarge' });
  expect(apply(['a', 'b', 'c'], 1)).toMatchObject({ value: [1, 1, 1] });
});
