import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, MemoirError, table, type AsyncTransaction } from '../../../../src/entries/index.js';
import { concurrently } from '../../../support/async/concurrently.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const maybe = t.union([t.string, t.null]);
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const Ticket = t.strict({ id: t.string, customer: t.string, agent: maybe, follows: maybe });
const tickets = table(Ticket, {
  primaryKey: 'id',
  references: {
    customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' },
    agent: { fields: ['agent'], to: () => customers, onDelete: 'setNull' },
    follows: { fields: ['follows'], to: 'self' },
  },
});
const mails = table(t.strict({ id: t.string, ticket: t.string }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticket'], to: () => tickets, onDelete: 'cascade' } },
});
const tables = { customers, tickets, mails };
type Tx = AsyncTransaction<typeof tables>;

function helpdesk() {
  const store = createStore({ tables });
  store.transact((tx) => {
    for (const id of ['ada', 'bob', 'cid']) tx.customers.insert({ id });
    tx.tickets.insert({ id: 't1', customer: 'ada', agent: 'bob', follows: null });
    tx.tickets.insert({ id: 't2', customer: 'bob', agent: 'ada', follows: null });
    tx.tickets.insert({ id: 't3', customer: 'cid', agent: null, follows: 't2' });
    for (const ticket of ['t1', 't2', 't3']) tx.mails.insert({ id: `of ${ticket}`, ticket });
  });
  return store;
}

/** What a body sees, statement by statement. */
function work(tx: Tx): unknown[] {
  const seen = (): unknown => [[...tx.customers.scan()], [...tx.tickets.scan()], tx.tickets.size, tx.mails.count()];
  const attempt = (statement: () => unknown): unknown => {
    try {
      return [statement(), seen()];
    } catch (error) {
      return [(error as MemoirError).message, seen()];
    }
  };
  return [
    attempt(() => tx.tickets.insert({ id: 't4', customer: 'dan', agent: null, follows: null })),
    attempt(() => tx.tickets.update('t1', { agent: 'eve' })),
    attempt(() => tx.customers.delete('bob')),
    attempt(() => tx.customers.delete('ada')),
    attempt(() => tx.tickets.put({ id: 't1', customer: 'cid', agent: null, follows: 't3' })),
    attempt(() => tx.tickets.delete('t3')),
    attempt(() => tx.tickets.deleteRange({ gte: ['t1'] })),
    attempt(() => tx.customers.insert({ id: 'dan' })),
    attempt(() => tx.tickets.insert({ id: 't4', customer: 'dan', agent: null, follows: 't4' })),
  ];
}

describe('references in transactAsync', () => {
  it('refuse, delete and change the same rows as in transact', async () => {
    const [store, twin] = [helpdesk(), helpdesk()];
    const { result: expected } = twin.transact((tx) => work(tx));
    const { result } = await store.transactAsync(async (tx) => {
      await Promise.resolve();
      return work(tx);
    });
    expect(result).toEqual(expected);
    for (const name of ['customers', 'tickets', 'mails'] as const)
      expect([...store.now()[name].scan()]).toEqual([...twin.now()[name].scan()]);
  });

  it('count as read: the body runs again if a row that it refers to was deleted', async () => {
    const store = helpdesk();
    let runs = 0;
    const writing = store.transactAsync(async (tx) => {
      const add = (customer: string) => tx.tickets.insert({ id: 't9', customer, agent: null, follows: null });
      try {
        add('cid');
      } catch (error) {
        expect(error).toBeInstanceOf(MemoirError);
        add('bob');
      }
      if (runs++ === 0) {
        concurrently(() =>
          store.transact((other) => {
            other.tickets.delete('t3');
            other.customers.delete('cid');
          }),
        );
      }
      await Promise.resolve();
    });
    await writing;
    expect([runs, store.now().tickets.get('t9')?.customer]).toEqual([2, 'bob']);
  });

  it('count as read: the body runs again if a row was added that refers to a deleted one', async () => {
    const store = helpdesk();
    let runs = 0;
    await store.transactAsync(async (tx) => {
      tx.customers.delete('cid');
      const left = tx.tickets.size;
      if (runs++ === 0)
        concurrently(() =>
          store.transact((other) => other.tickets.insert({ id: 't9', customer: 'cid', agent: null, follows: null })),
        );
      await Promise.resolve();
      expect(left).toBe(2);
    });
    expect([runs, store.now().tickets.size]).toEqual([2, 2]);
  });
});

it('reruns a body whose `put` leaves a reference unchanged, if the parent row was deleted meanwhile', async () => {
  const owners = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const baskets = table(t.strict({ id: t.string, user: t.string, items: t.Int }), {
    primaryKey: 'id',
    references: { user: { fields: ['user'], to: () => owners, onDelete: 'cascade' } },
  });
  const store = createStore({ tables: { owners, baskets } });
  store.transact((tx) => [tx.owners.insert({ id: 'ada' }), tx.baskets.insert({ id: 'c', user: 'ada', items: 0 })]);
  const written = store.transactAsync((tx) => {
    try {
      return tx.baskets.put({ id: 'c', user: 'ada', items: 1 });
    } catch {
      return 'refused';
    }
  });
  store.transact((tx) => tx.owners.delete('ada'));
  expect((await written).result).toBe('refused');
});
