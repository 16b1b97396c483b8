/**
 * Strategy: two users write and delete one row, with so few values that equal ones recur. One user is undone.
 *
 * Invariant: what a conflict has kept is in the final row, and a row with an open conflict is not changed.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type MergeConflict } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const tables = { rows: table(t.strict({ id: t.number, n: t.number, m: t.number }), { primaryKey: 'id' }) };
const values = fc.option(fc.record({ n: fc.nat(2), m: fc.nat(1) }));
const histories = fc.array(fc.tuple(fc.constantFrom('ada', 'bob'), values), { minLength: 5, maxLength: 12 });
const range = { from: 1, actor: 'ada' };

type Conflict = MergeConflict<typeof tables>;

const ourRow = (conflict: Conflict) => (conflict.kind === 'update' ? conflict.merged : conflict.ours) ?? 'delete';

function partOf(row: Readonly<Record<string, number>> | undefined, { kind, fields }: Conflict): unknown {
  return kind === 'update' ? fields.map((field) => row?.[field]) : row;
}

it.each([
  ['its side', () => 'ours' as const],
  ['a row', ourRow],
])('undoing a range keeps the current values if a conflict is resolved to "ours" by %s', async (_, resolve) => {
  const property = fc.property(histories, (history) => {
    fc.pre(history.some(([actor]) => actor === 'ada'));
    const store = createStore({ tables });
    for (const [actor, row] of history) {
      const options = { meta: { actor }, evenEmpty: true };
      store.transact((tx) => (row ? tx.rows.put({ id: 1, ...row }) : tx.rows.has(1) && tx.rows.delete(1)), options);
    }
    const open = store.undo(range, { merge: true, dryRun: true });
    const { resolved } = store.undo(range, { merge: true, dryRun: true, resolve });
    store.undo(range, { merge: true, resolve });
    for (const one of resolved) expect(partOf(store.now().rows.get(1), one)).toEqual(partOf(one.ours, one));
    expect(open.conflicts).toEqual(resolved);
    expect(resolved.length > 0 ? open.changes : []).toEqual([]);
  });
  await fc.assert(property, { numRuns: runs(1000) });
});
