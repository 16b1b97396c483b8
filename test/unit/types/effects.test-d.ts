import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, effects, type StoreEffects } from 'memoir';
import { tables } from './fixture.js';

const events = { Shipped: t.strict({ id: t.string, n: t.number }), Lost: t.strict({ id: t.string }) };

const mails = effects({
  name: 'mails',
  events,
  on: {
    Shipped: async ({ type, data, stream }, { key, signal, attempt }) => {
      expectTypeOf(type).toEqualTypeOf<'Shipped'>();
      expectTypeOf(data).toEqualTypeOf<{ id: string; n: number }>();
      expectTypeOf(stream).toEqualTypeOf<string | undefined>();
      expectTypeOf(key).toEqualTypeOf<string>();
      expectTypeOf(signal).toEqualTypeOf<AbortSignal>();
      expectTypeOf(attempt).toEqualTypeOf<number>();
      await Promise.resolve();
    },
  },
});
const store = createStore({ tables, events, effects: [mails] });

describe('effects', () => {
  it('handle only their events, with the data of each', () => {
    const wrong = (): unknown => [
      // @ts-expect-error -- not an event of the effect
      effects({ name: 'a', events, on: { shipped: () => {} } }),
      // @ts-expect-error -- the event has no such field
      effects({ name: 'a', events, on: { Lost: ({ data }) => data.n } }),
      // @ts-expect-error -- an effect has no tables to write
      effects({ name: 'a', events, on: { Lost: (_, { tx }) => tx } }),
      // @ts-expect-error -- an effect needs a name
      effects({ events, on: { Lost: () => {} } }),
      // @ts-expect-error -- not made by effects()
      createStore({ tables, events, effects: [{ on: {} }] }),
    ];
    expectTypeOf(wrong).toBeFunction();
  });

  it('add nothing to views and transactions', () => {
    expectTypeOf(store.effects).toEqualTypeOf<StoreEffects>();
    const wrong = (): unknown => [
      // @ts-expect-error -- the outbox is no table of users
      store.now()['memoir.deliveries'],
      // @ts-expect-error -- the outbox is no table of users
      store.transact((tx) => tx['memoir.deliveries'].delete('a')),
      // @ts-expect-error -- an effect goes on from a time, not from an offset
      store.effects.resume('mails', { from: 7 }),
    ];
    expectTypeOf(wrong).toBeFunction();
  });
});
