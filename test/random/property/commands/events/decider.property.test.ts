/**
 * Runs random commands on three streams and compares the results with a simple model. Some commands are rejected by the
 * decider; some start from a saved state, or expect a position that may be wrong. A transaction may run two commands,
 * and is rolled back if either fails.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, decideOn, decider, MemoirError, table, type FactOf } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Added: t.strict({ n: t.Int }), Emptied: t.strict({}) };
type Event = FactOf<typeof events>;

/** A stock from 0 to 20. An amount that would exceed 20 empties the stock first. */
const stock = decider({
  initialState: () => 0,
  evolve: (total: number, event: Event) => (event.type === 'Added' ? total + event.data.n : 0),
  decide: (n: number, total): Event[] => {
    if (n === 0) return [];
    if (total + n < 0) throw new Error('not enough');
    const added: Event = { type: 'Added', data: { n } };
    return total + n > 20 ? [{ type: 'Emptied', data: {} }, added] : [added];
  },
});

interface Model {
  readonly state: number;
  readonly position: number;
}

/** The expected state after a command; undefined if it is rejected. */
function next({ state, position }: Model, n: number): Model | undefined {
  if (n === 0) return { state, position };
  if (state + n < 0) return undefined;
  return state + n > 20 ? { state: n, position: position + 2 } : { state: state + n, position: position + 1 };
}

const command = fc.record({
  stream: fc.constantFrom('a', 'b', 'c'),
  n: fc.integer({ min: -8, max: 12 }),
  from: fc.constantFrom('start', 'saved state'),
  expect: fc.constantFrom('nothing', 'current position', 'wrong position'),
});
type Command = typeof command extends fc.Arbitrary<infer A> ? A : never;

const EMPTY: Model = { state: 0, position: 0 };
const isExpected = (error: unknown): boolean =>
  error instanceof MemoirError ? error.code === 'Conflict' : (error as Error).message === 'not enough';

it('deciders have the states and positions of a simple model', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(command, { minLength: 1, maxLength: 2 }), { maxLength: 30 }), (transactions) => {
      const store = createStore({ tables, events });
      let models = new Map<string, Model>();
      const saved = new Map<string, Model>();
      for (const commands of transactions) {
        const after = new Map(models);
        const isRejected = commands.some(({ stream, n, expect: expected }) => {
          const state = expected === 'wrong position' ? undefined : next(after.get(stream) ?? EMPTY, n);
          if (state !== undefined) after.set(stream, state);
          return state === undefined;
        });
        const { head } = store;
        const decide = (): unknown =>
          store.transact((tx) => {
            const now = new Map(models);
            for (const one of commands) {
              const before = now.get(one.stream) ?? EMPTY;
              const { state, position } = decideOn(tx, one.stream, stock, one.n, optionsOf(one, before));
              expect({ state, position }).toEqual(next(before, one.n));
              now.set(one.stream, { state, position });
            }
          });
        if (isRejected) {
          expect(decide).toThrow(expect.toSatisfy(isExpected));
          expect(store.head).toBe(head);
        } else {
          decide();
          models = after;
          // Saved only sometimes, so that saved states can be several events old.
          for (const { stream } of commands) if (head % 3 === 0) saved.set(stream, models.get(stream)!);
        }
        for (const [stream, { state, position }] of models) {
          const read = [...store.stream(stream).read()];
          expect(read.map((event) => event.position)).toEqual(read.map((_, i) => i + 1));
          expect([read.reduce<number>(stock.evolve, 0), store.stream(stream).head]).toEqual([state, position]);
        }
      }

      function optionsOf({ stream, from, expect: expected }: Command, { position }: Model): object {
        return {
          ...(from === 'saved state' && saved.has(stream) && { from: saved.get(stream) }),
          ...(expected !== 'nothing' && { expect: expected === 'current position' ? position : position + 1 }),
        };
      }
    }),
    { numRuns: runs(100) },
  );
});
