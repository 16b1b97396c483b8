/**
 * Undo and redo against a naive model.
 *
 * Strategy: random transactions over few rows with a unique key, which may swap, and undos of random batches, undo
 * batches included. The model keeps all states as maps, and decides by comparing them.
 *
 * Invariants: an undo succeeds exactly if the rows of its batch are as that batch left them and their keys are free; it
 * restores them and nothing else; a projection equals one that is computed from the rows; a refusal names each row that
 * has changed since.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, MemoirError, projection, table, type Store } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const people = table(t.strict({ id: t.string, seat: t.number }), {
  primaryKey: 'id',
  indexes: { bySeat: { on: ['seat'], unique: true } },
});
const tables = { people };
const sides = table(t.strict({ side: t.number, people: t.number }), { primaryKey: 'side' });
const bySide = projection({
  name: 'bySide',
  version: 1,
  sources: tables,
  tables: { sides },
  on: {
    changes: {
      people(tx, { before, after }) {
        const add = (seat: number, step: number) => {
          const side = seat % 2;
          const count = (tx.sides.get(side)?.people ?? 0) + step;
          tx.sides.put({ side, people: count });
        };
        if (before !== undefined) add(before.seat, -1);
        if (after !== undefined) add(after.seat, 1);
      },
    },
  },
});
const open = () => createStore({ tables, projections: [bySide] });
type State = ReadonlyMap<string, number>;

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const seat = fc.integer({ min: 1, max: 6 });
const action = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ moves: fc.array(fc.tuple(id, fc.option(seat)), { minLength: 1, maxLength: 4 }) }),
  },
  { weight: 1, arbitrary: fc.record({ swap: fc.tuple(id, id) }) },
  { weight: 4, arbitrary: fc.record({ undo: fc.nat() }) },
);

/** Seats people, or removes them where the seat is null, and swaps seats. Skips what is refused. */
function write(store: Store<typeof tables>, one: { moves: [string, number | null][] } | { swap: [string, string] }) {
  store.transact(
    (tx) => {
      if ('swap' in one) {
        const [a, b] = one.swap.map((key) => tx.people.get(key));
        if (a === undefined || b === undefined || a === b) return;
        tx.people.put({ id: a.id, seat: 99 });
        tx.people.put({ id: b.id, seat: a.seat });
        tx.people.put({ id: a.id, seat: b.seat });
        return;
      }
      for (const [key, to] of one.moves) {
        if (to === null) tx.people.delete(key);
        else if (tx.people.find('bySeat', to) === undefined) tx.people.put({ id: key, seat: to });
      }
    },
    { evenEmpty: true },
  );
}

/** The state after the batch at an offset is undone, or the code and the rows of the error. */
function undone(states: readonly State[], offset: number): State | { code: string; keys?: string[] } {
  const [before, after, now] = [states[offset - 1]!, states[offset]!, states.at(-1)!];
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter((key) => before.get(key) !== after.get(key));
  const since = changed.filter((key) => now.get(key) !== after.get(key));
  if (since.length > 0) return { code: 'Conflict', keys: since.sort() };
  const next = new Map(now);
  for (const key of changed) {
    const old = before.get(key);
    if (old === undefined) next.delete(key);
    else next.set(key, old);
  }
  return new Set(next.values()).size < next.size ? { code: 'UniqueViolation' } : next;
}

describe('undo', () => {
  it('restores the rows of a batch, or is refused, as a model of all states does', async () => {
    let succeeded = 0;
    await fc.assert(
      fc.property(fc.array(action, { minLength: 5, maxLength: 30 }), (actions) => {
        const store = open();
        const states: State[] = [new Map()];
        const stateNow = (): State => new Map([...store.now().people.scan()].map((row) => [row.id, row.seat]));
        for (const one of actions) {
          if (!('undo' in one)) write(store as unknown as Store<typeof tables>, one);
          else if (store.head > 0) {
            const offset = 1 + (one.undo % store.head);
            const expected = undone(states, offset);
            try {
              store.undo(offset);
              succeeded++;
              expect(stateNow()).toEqual(expected);
            } catch (error) {
              if (!(error instanceof MemoirError)) throw error;
              const keys = error.rows?.map(({ key }) => String(key[0])).sort();
              expect({ code: error.code, ...(keys && { keys }) }).toEqual(expected);
              continue;
            }
          }
          if (store.head === states.length) states.push(stateNow());
        }
        const counts = [0, 1].map((side) => [...states.at(-1)!.values()].filter((to) => to % 2 === side).length);
        expect([0, 1].map((side) => store.now().sides.get(side)?.people ?? 0)).toEqual(counts);
      }),
      { numRuns: runs(300) },
    );
    expect(succeeded).toBeGreaterThan(10);
  });
});
