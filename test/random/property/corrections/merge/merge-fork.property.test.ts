/**
 * Strategy: random writes to few rows with a unique key, before and after a fork, with a short or long history window.
 *
 * Invariant: merging into an unchanged parent gives the fork's rows, with the changes that the dry run has shown.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type NoEvents, type Store } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const Guest = t.strict({ id: t.number, seat: t.number, tags: t.array(t.string) });
const tables = { guests: table(Guest, { primaryKey: 'id', indexes: { bySeat: { on: ['seat'], unique: true } } }) };
const writes = fc.array(fc.record({ id: fc.nat(4), seat: fc.nat(4), tags: fc.subarray(['a', 'b']) }));

function seat(store: Store<typeof tables, NoEvents, boolean>, guest: t.TypeOf<typeof Guest>): void {
  store.transact((tx) => {
    for (const other of tx.guests.scan()) if (other.seat === guest.seat) tx.guests.delete(other.id);
    tx.guests.put(guest);
  });
}

it("merging into an unchanged parent gives the fork's rows", async () => {
  const property = fc.property(writes, writes, fc.constantFrom(1, 100), async (before, after, batches) => {
    const store = createStore({ tables, keep: { batches } });
    for (const guest of before) seat(store, guest);
    const fork = await store.fork();
    for (const guest of after) seat(fork, guest);
    const { changes } = await store.merge(fork, { dryRun: true });
    expect((await store.merge(fork)).changes).toEqual(changes);
    expect([...store.now().guests.scan()]).toEqual([...fork.now().guests.scan()]);
    store.check();
  });
  await fc.assert(property, { numRuns: runs(100) });
});
