/**
 * Steps through history, and searches in it, against a list of all states.
 *
 * Strategy: random writes to few rows, with random limits on what stays in memory as row versions, so that steps and
 * searches cross from rebuilt states to those in memory and back.
 *
 * Invariants: every step has the rows that the list has at its offset, in both directions; a search finds the first
 * state of the list for which its condition holds.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type ViewOf } from '../../../../src/entries/index.js';
import { runs } from '../../../support/setup/runs.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
type Row = { readonly id: string; readonly n: number };
type Db = ViewOf<ReturnType<typeof open>>;
const open = (batches: number, checkpointEvery: number) =>
  createStore({ tables: { items }, keep: 'all', history: { batches, checkpointEvery } });

const id = fc.constantFrom('a', 'b', 'c', 'd');
const write = fc.record({ id, n: fc.option(fc.integer({ min: 0, max: 9 }), { nil: undefined }) });
const conditions: readonly ((db: Db) => unknown)[] = [
  (db) => db.items.get('a')?.n === 3,
  (db) => db.items.size === 3,
  (db) => db.items.count('byN', { gte: [7] }) > 1,
  (db) => (db.items.last('byN')?.n ?? 0) > (db.items.get('b')?.n ?? 8),
  (db) => !db.items.has('c') && db.items.has('d'),
];

describe('the states of a history', () => {
  it('are the same when stepped through in either direction, searched, or listed', async () => {
    const history = fc.tuple(fc.integer({ min: 0, max: 12 }), fc.integer({ min: 1, max: 9 }));
    const writes = fc.array(fc.array(write, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(history, writes, fc.nat(), fc.nat(), async ([batches, checkpointEvery], bodies, a, b) => {
        const store = open(batches, checkpointEvery);
        const states: (readonly Row[])[] = [[]];
        const rows = new Map<string, Row>();
        for (const body of bodies) {
          store.transact(
            (tx) => {
              for (const { id: key, n } of body) {
                if (n === undefined) tx.items.delete(key);
                else tx.items.put({ id: key, n: n });
              }
            },
            { evenEmpty: true },
          );
          for (const { id: key, n } of body) {
            if (n === undefined) rows.delete(key);
            else rows.set(key, { id: key, n });
          }
          states.push([...rows.values()].sort((x, y) => (x.id < y.id ? -1 : 1)));
          // Lets checkpoints be written and old row versions be removed.
          if (store.head % 8 === 0) await new Promise<void>((resolve) => void setTimeout(resolve, 0));
        }
        const [from, to] = [1 + (a % store.head), 1 + (b % store.head)];
        const offsets: number[] = [];
        for (const { batch, view } of store.steps({ from, to })) {
          offsets.push(batch.offset);
          expect([...view.items.scan()]).toEqual(states[batch.offset]);
          expect(view.items.count('byN')).toBe(states[batch.offset]!.length);
        }
        const count = Math.abs(from - to) + 1;
        expect(offsets).toEqual(Array.from({ length: count }, (_, i) => (from <= to ? from + i : from - i)));
        for (const condition of conditions) {
          const holds = states.map((_, offset) => Boolean(condition(store.asOf(offset))));
          const first = holds.indexOf(true, from - 1);
          expect(store.firstWhere(condition, { from: from - 1 })?.offset).toBe(first < 0 ? undefined : first);
        }
      }),
      { numRuns: runs(60) },
    );
  });
});
