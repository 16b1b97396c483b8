import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, table, undoStacks } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';

const Span = z.object({ id: z.string(), low: z.number(), high: z.number(), note: z.string().optional() });
const spans = table(
  Span.refine(({ low, high }) => low <= high),
  { primaryKey: 'id' },
);
const merge = true;
const ofAda = { from: 1, actor: 'ada' };

/** A store whose batches from 2 on are these updates of one row. */
function edited(...edits: readonly [actor: string, patch: Partial<z.infer<typeof Span>>][]) {
  const store = createStore({ tables: { spans } });
  store.transact((tx) => tx.spans.insert({ id: 'a', low: 1, high: 10 }));
  for (const [actor, patch] of edits) store.transact((tx) => tx.spans.update('a', patch), { meta: { actor } });
  return { store, row: () => store.now().spans.get('a') };
}

describe('undo with merge', () => {
  it('keeps later changes of other fields, also from a stack', () => {
    const { store, row } = edited(['ada', { low: 2, note: 'x' }], ['bob', { high: 20 }]);
    undoStacks(store).undo('ada', { merge });
    expect(row()).toEqual({ id: 'a', low: 1, high: 20 });
  });

  it.each([
    ['ours', { id: 'a', low: 3, high: 20 }],
    ['theirs', { id: 'a', low: 1, high: 20 }],
    ['delete', undefined],
    [
      { id: 'a', low: 0, high: 0 },
      { id: 'a', low: 0, high: 0 },
    ],
  ] as const)('refuses a conflict until it is decided by %o', (decision, expected) => {
    const { store, row } = edited(['ada', { low: 2, note: 'x' }], ['bob', { low: 3, high: 20 }]);
    const conflicts = [{ key: 'a', fields: ['low'], base: { low: 2 }, ours: { low: 3 }, theirs: { low: 1 } }];
    expect(errorOf(() => store.undo(2, { merge }))).toMatchObject({ reason: 'MergeConflict', conflicts });
    const preview = store.undo(2, { merge, resolve: () => decision, dryRun: true });
    expect(preview).toMatchObject({ conflicts: [], resolved: conflicts });
    expect(store.undo(2, { merge, resolve: () => decision })).toMatchObject({ offset: 4, changes: preview.changes });
    expect(row()).toEqual(expected);
  });

  it.each([
    ['mine', 'OptionInvalid'],
    [Promise.resolve('ours'), 'OptionInvalid'],
    [{ id: 'b', low: 0, high: 0 }, 'KeyChanged'],
    [{ id: 'a', low: 1, high: 0 }, 'RowInvalid'],
  ])('refuses the decision %o', (decision, code) => {
    const { store } = edited(['ada', { low: 2 }], ['bob', { low: 3 }]);
    expect(errorOf(() => store.undo(2, { merge, resolve: () => decision as never })).code).toBe(code);
  });

  it('has a conflict for a deleted row that would have expired, whereas a plain undo restores it', () => {
    let now = 0;
    const locks = table(Span, { primaryKey: 'id', expires: 'high' });
    const store = createStore({ tables: { locks }, clock: () => now, expiry: 'transactions' });
    for (const high of [200, 50]) store.transact((tx) => tx.locks.put({ id: 'a', low: 0, high }));
    store.transact((tx) => tx.locks.delete('a'));
    now = 100;
    expect(errorOf(() => store.undo(2, { merge })).conflicts).toMatchObject([{ kind: 'delete' }]);
    expect(store.undo(2).changes).toHaveLength(1);
  });

  it('does not write a row that stays as it is', () => {
    const { store } = edited(['ada', { high: 20 }], ['bob', { high: 30 }]);
    expect(store.undo(2, { merge, resolve: () => 'ours' }).changes).toEqual([]);
  });

  it('has a conflict if the merged row breaks a refinement', () => {
    const { store, row } = edited(['ada', { high: 20 }], ['bob', { low: 15 }]);
    expect(store.undo(2, { merge, dryRun: true }).conflicts).toMatchObject([{ kind: 'invalid' }]);
    store.undo(2, { merge, resolve: () => 'theirs' });
    expect(row()).toEqual({ id: 'a', low: 1, high: 10 });
  });

  it.each([true, false])('merges fields that only another release defines (in memory: %s)', async (isInMemory) => {
    const { run } = releaseFolder(!isInMemory);
    const older = { tables: { rows: rowsWith() }, ...(!isInMemory && { keep: { batches: 1 }, retain: 'all' }) };
    const newer = { ...older, tables: { rows: rowsWith({ x: z.number().optional(), y: z.number().optional() }) } };
    await run(older, put('rows', { id: 'a' }));
    await run(
      newer,
      put('rows', { id: 'a', x: 1, y: 1 }),
      (store) => store.transact((tx) => tx['rows']!.update('a', { x: 2 }), { meta: { actor: 'ada' } }),
      put('rows', { id: 'a', x: 2, y: 2 }),
    );
    await run(older, (store) => store.undo(ofAda as never, { merge }));
    expect(await run(newer, rowsOf('rows'))).toEqual([{ id: 'a', x: 1, y: 2 }]);
  });
});

describe('undo of a range', () => {
  it('keeps what others wrote in between, and compensates from the newest batch on', () => {
    const { store, row } = edited(['ada', { low: 2 }], ['bob', { high: 20 }], ['ada', { low: 3 }]);
    const offsets: number[] = [];
    const { meta } = store.undo(ofAda, { merge, compensate: (_, { offset }) => offsets.push(offset) });
    expect([row(), offsets, meta]).toEqual([
      { id: 'a', low: 1, high: 20 },
      [4, 2],
      { undoesRange: { from: 1, to: 4 } },
    ]);
  });

  it('has a conflict if another has changed the same field in between', () => {
    const { store, row } = edited(['ada', { low: 2 }], ['bob', { low: 5 }], ['ada', { low: 6 }]);
    expect(errorOf(() => store.undo(ofAda, { merge })).conflicts).toMatchObject([{ ours: { low: 5 } }]);
    store.undo(ofAda, { merge, resolve: () => 'ours' });
    expect(row()?.low).toBe(5);
  });

  it.each([7, '7'])('finds a numeric actor by %o', (actor) => {
    const { store, row } = edited([7 as never, { low: 2 }]);
    store.undo({ from: 1, actor }, { merge });
    expect(row()?.low).toBe(1);
  });

  it("keeps another user's later write, even if it equals a value that the actor had written", () => {
    const { store, row } = edited(['ada', { low: 2 }], ['bob', { high: 20 }], ['ada', { low: 3 }], ['bob', { low: 2 }]);
    store.undo(ofAda, { merge, resolve: () => 'ours' });
    expect(row()?.low).toBe(2);
  });

  it.each([
    [ofAda, {}, 'OptionInvalid'],
    [{ from: 1 }, { merge }, 'OptionInvalid'],
    [{ from: 1, actor: 'adda' }, { merge }, 'OptionInvalid'],
    [{ ...ofAda, to: 9 }, { merge }, 'OffsetInFuture'],
  ])('refuses %o with %o', (range, options, code) => {
    expect(errorOf(() => edited(['ada', { low: 2 }]).store.undo(range as never, options)).code).toBe(code);
  });
});
