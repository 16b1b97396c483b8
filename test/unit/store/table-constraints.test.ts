import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { createStore, openStore, projection, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { allowWarnings } from '../../support/assertions/warnings.js';
import { testFolder } from '../../support/folders/temporary-folders.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const customers = table(t.strict({ id: t.string }), { primaryKey: 'id', limits: { rows: 3 } });
const Ticket = t.strict({ id: t.string, customer: t.string });
const tickets = table(Ticket, {
  primaryKey: 'id',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' } },
});
const tables = { customers, tickets };

const counts = projection({
  name: 'counts',
  sources: { tickets },
  tables: { counts: table(t.strict({ id: t.string, count: t.Int }), { primaryKey: 'id' }) },
  on: {
    changes: {
      tickets(tx, { before, after }) {
        const add = (id: string, by: number) => tx.counts.put({ id, count: (tx.counts.get(id)?.count ?? 0) + by });
        if (before !== undefined) add(before.customer, -1);
        if (after !== undefined) add(after.customer, 1);
      },
    },
  },
});

describe('references and limits', () => {
  it('work with projections, live queries and past states that are reconstructed', async () => {
    const store = createStore({ tables, projections: [counts], history: { batches: 1, checkpointEvery: 2 } });
    const seen: number[] = [];
    store.live((db) => db.tickets.size).subscribe((size) => seen.push(size));
    store.transact((tx) => void tx.customers.insert({ id: 'ada' }));
    store.transact((tx) => {
      for (const id of ['t1', 't2']) tx.tickets.insert({ id, customer: 'ada' });
    });
    store.transact((tx) => tx.customers.delete('ada'));
    for (const id of ['bob', 'cid', 'dan']) store.transact((tx) => tx.customers.insert({ id }));
    expect(seen).toEqual([0, 2, 0]);
    expect(store.now().counts.get('ada')?.count).toBe(0);
    expect(store.asOf(2).tickets.size).toBe(2);
    const { offset } = store.transact((tx) => tx.tickets.insert({ id: 't3', customer: 'bob' }));
    expect(offset).toBe(7);
    const followed = await store.project(counts);
    await followed.waitFor(offset);
    expect(followed.now().counts.get('bob')?.count).toBe(1);
    followed.close();
    store.check();
  });

  it('reject the same commands on every node of a state machine, also after a restore', async () => {
    const command = commandOn(tables);
    const create = () =>
      createFsm({
        tables,
        commands: {
          open: command(Ticket, (tx, ticket) => void tx.tickets.insert(ticket)),
          join: command(t.strict({ id: t.string }), (tx, { id }) => void tx.customers.insert({ id })),
          leave: command(t.strict({ id: t.string }), (tx, { id }) => tx.customers.delete(id)),
        },
      });
    const [first, second] = [create(), create()];
    type Node = typeof first;
    const entries = [
      (fsm: Node) => fsm.encode('join', { id: 'ada' }, { at: 1 }),
      (fsm: Node) => fsm.encode('open', { id: 't1', customer: 'ada' }, { at: 2 }),
      (fsm: Node) => fsm.encode('open', { id: 't2', customer: 'bob' }, { at: 3 }),
      (fsm: Node) => fsm.encode('leave', { id: 'ada' }, { at: 4 }),
      (fsm: Node) => fsm.encode('open', { id: 't3', customer: 'ada' }, { at: 5 }),
    ];
    const apply = (fsm: Node, i: number) => fsm.apply({ index: i + 1, term: 1, data: entries[i]!(fsm) });
    const answers = entries.map((_, i) => {
      const answer = apply(first, i);
      return 'code' in answer ? answer.code : answer.status;
    });
    expect(answers).toEqual(['accepted', 'accepted', 'RowInvalid', 'accepted', 'RowInvalid']);

    const half = create();
    for (const i of [0, 1]) apply(half, i);
    const snapshot = half.snapshot();
    const chunks: number[] = [];
    for await (const chunk of snapshot.persist()) chunks.push(...chunk);
    snapshot.release();
    await second.restore(Uint8Array.from(chunks));
    for (const i of [2, 3, 4]) apply(second, i);
    expect(second.stateHash()).toBe(first.stateHash());
  });

  it('work with a log in files, and with a store that only follows it', async () => {
    const dir = testFolder();
    const store = await openStore({ tables, log: fileLog({ dir }) });
    await store.transact((tx) => {
      tx.customers.insert({ id: 'ada' });
      tx.tickets.insert({ id: 't1', customer: 'ada' });
    });
    const reader = await openStore({ tables, log: fileLog({ dir }), readOnly: true });
    const { offset } = await store.transact((tx) => tx.customers.delete('ada'));
    await reader.waitFor(offset);
    expect(reader.now().tickets.size).toBe(0);
    // It checks nothing, so it needs no index for that.
    expect(Object.keys(reader.stats().tables.tickets.indexes)).toEqual(['primaryKey']);
    await reader.close();
    await store.saveSnapshot();
    await store.close();
    const again = await openStore({ tables, log: fileLog({ dir }) });
    await expect(again.transact((tx) => tx.tickets.insert({ id: 't2', customer: 'ada' }))).rejects.toMatchObject({
      reason: 'ReferenceViolation',
    });
    again.check();
    await again.close();
  });
});
