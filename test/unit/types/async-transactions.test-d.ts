import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, openStore, type AsyncTransaction, type LogPlan, type Transaction } from 'memoir';

import { store, tables } from './fixture.js';

const compiled = (_title: string, _program: () => unknown): void => {};

describe('transactAsync', () => {
  it('infers the type of its result, which can be undefined for a repeated id', () => {
    compiled('results', async () => {
      const plain = await store.transactAsync(async (tx) => {
        await Promise.resolve();
        return tx.tasks.getOrThrow('t1').priority;
      });
      expectTypeOf(plain.result).toEqualTypeOf<t.Int>();
      expectTypeOf(plain.repeated).toEqualTypeOf<undefined>();
      const named = await store.transactAsync((tx) => tx.tasks.size, { id: 'x' });
      expectTypeOf(named.result).toEqualTypeOf<number | undefined>();
      const durable = await openStore({ tables, log: {} as LogPlan });
      expectTypeOf((await durable.transactAsync(async () => Promise.resolve('a'))).result).toEqualTypeOf<string>();
    });
  });

  it('accepts functions that any transaction can call', () => {
    compiled('shared functions', async () => {
      const close = (tx: AsyncTransaction<typeof tables>) => tx.tasks.update('t1', { status: 'done' });
      await store.transactAsync(close);
      store.transact(close);
      expectTypeOf<Transaction<typeof tables>>().toExtend<AsyncTransaction<typeof tables>>();
    });
  });

  it('does not compile with invalid statements or options', () => {
    compiled('misuse', async () => {
      await store.transactAsync(async (tx) => {
        // @ts-expect-error the time is known only at the commit
        await tx.at;
        // @ts-expect-error no such table
        await tx.taks.get('t1');
        // @ts-expect-error a literal that the field cannot have
        tx.tasks.update('t1', { status: 'opne' });
        // @ts-expect-error the store has no events
        tx.emit('Paid', {});
      });
      // @ts-expect-error an unknown option
      await store.transactAsync(() => 1, { retries: 3 });
      // @ts-expect-error a signal, not a number of milliseconds
      await store.transactAsync(() => 1, { signal: 5000 });
      const withEvents = createStore({ tables, events: { Paid: t.strict({ sum: t.number }) } });
      // @ts-expect-error data of another type
      await withEvents.transactAsync((tx) => tx.emit('Paid', { sum: 'x' }));
      const reader = await openStore({ tables, log: {} as LogPlan, readOnly: true });
      // @ts-expect-error it cannot be written
      await reader.transactAsync(() => 1);
    });
  });
});
