import { strictEqual } from 'node:assert';

import * as memoir from 'memoir';

import { commitAll, fill, inFolder, inMemory, reopened, retitle } from '../desk.js';
import { steps, timed, times, type SideOf } from '../side.js';

/** A store with n tickets, each of which has then changed in a batch of its own. */
async function changed(n: number) {
  const store = await inMemory(n);
  const before = store.head;
  await commitAll(store, n, (tx, i) => retitle(i, i)(tx));
  return { store, before };
}

export const history: SideOf = async (n) => {
  const { store } = await changed(n);
  return { measure: steps(2000, (i) => strictEqual([...store.history('tickets', ((i % 200) * 7919) % n)].length, 2)) };
};

export const storedHistory: SideOf = async (n) => {
  const rows = 10 * n;
  const store = await reopened(async (first) =>
    commitAll(await fill(first, rows, n), 3 * rows, (tx, i) => retitle(i % rows, i)(tx)),
  );
  const read = async (i: number) => strictEqual((await store.history('tickets', (i * 7919) % rows)).length, 4);
  return { measure: steps(100, read) };
};

export const readAt: SideOf = async (n) => {
  const { store, before } = await changed(n);
  const titleOf = (id: number) => memoir.readAt(store, before, (db) => db.tickets.get(id)?.title);
  return { measure: steps(500, async (i) => strictEqual(await titleOf(i % n), `Ticket ${i % n}`)) };
};

export const diff: SideOf = async (n) => {
  const { store, before } = await changed(n);
  return { measure: () => timed(n, () => strictEqual([...store.diff(before, store.head)].length, n)) };
};

export const undo: SideOf = async (n) => {
  const store = await inMemory(n);
  times(n, (i) => store.transact(retitle(i, i), { meta: { actor: 'ada' } }));
  const stacks = memoir.undoStacks(store);
  const lastTitle = () => store.read((db) => db.tickets.get(n - 1)?.title);
  const undoAndRedo = () => {
    stacks.undo('ada');
    strictEqual(lastTitle(), `Ticket ${n - 1}`);
    stacks.redo('ada');
  };
  return { measure: steps(50, undoAndRedo) };
};

export const erase: SideOf = async (n) => {
  const store = await fill(await inFolder(), n, 1);
  let key = 0;
  const eraseNext = () => store.erase({ table: 'tickets', key: key++ }, { fields: { title: 'erased' } });
  return { measure: () => timed(n, async () => strictEqual((await eraseNext()).isFound, true)) };
};
