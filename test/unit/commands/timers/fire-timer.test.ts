import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, listTimers, schedule, table } from '../../../../src/entries/index.js';

describe('a firing', () => {
  const ids = table(z.object({ id: z.string() }), { primaryKey: 'id' });
  const remind = commandOn({ ids }).forUser()(z.null(), (tx, _, { newId }): void => {
    tx.ids.insert({ id: newId() });
    schedule(tx, remind, null, { at: tx.at + 1000, key: 'again' });
  });

  async function fired() {
    const store = createStore({ tables: { ids }, commands: { remind }, timers: 'manual', clock: () => 2e12 });
    store.transact((tx) => schedule(tx, remind, null, { at: tx.at, key: 'again' }));
    await store.fireTimers();
    return store;
  }

  it('gets other ids in another store', async () => {
    const [one, other] = [await fired(), await fired()];
    expect(one.now().ids.first()!.id).not.toBe(other.now().ids.first()!.id);
  });

  it('is undone with the timer that it has set under its own key', async () => {
    const store = await fired();
    store.undo(store.batch(2));
    expect([store.now().ids.size, listTimers(store.now())]).toEqual([0, []]);
  });
});
