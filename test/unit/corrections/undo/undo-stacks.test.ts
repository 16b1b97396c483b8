import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  openStore,
  readSnapshot,
  table,
  undoStacks,
  type DurableStore,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

function open(more = {}) {
  const store = createStore({ tables, ...more });
  const write = (actor: string, id: string, text: string) =>
    store.transact((tx) => tx.notes.put({ id, text }), { meta: { actor } }).offset;
  const texts = () => [...store.now().notes.scan()].map(({ text }) => text).join(' ');
  return { store, write, texts, stacks: undoStacks(store) };
}

describe('undoStacks', () => {
  it('undoes and redoes the batches of one user in their order', () => {
    const { write, texts, stacks } = open();
    write('ada', 'a', 'a1');
    write('bob', 'b', 'b1');
    write('ada', 'a', 'a2');
    write('bob', 'b', 'b2');
    const seen = [stacks.undo, stacks.undo, stacks.undo, stacks.redo, stacks.redo, stacks.redo].map((move) => {
      const moved = move.call(stacks, 'ada');
      return [moved?.meta['actor'], texts()];
    });
    expect(seen).toEqual([
      ['ada', 'a1 b2'],
      ['ada', 'b2'],
      [undefined, 'b2'],
      ['ada', 'a1 b2'],
      ['ada', 'a2 b2'],
      [undefined, 'a2 b2'],
    ]);
    expect([stacks.undoable('bob'), stacks.redoable('bob')]).toEqual([[4, 2], []]);
  });

  it('forgets what was undone when the user writes something else', () => {
    const { write, texts, stacks } = open();
    write('ada', 'a', 'a1');
    write('ada', 'a', 'a2');
    stacks.undo('ada');
    write('bob', 'b', 'b1');
    expect(stacks.redoable('ada')).toEqual([3]);
    write('ada', 'c', 'c1');
    expect([stacks.redoable('ada'), stacks.undoable('ada')]).toEqual([[], [5, 1]]);
    expect([stacks.redo('ada'), texts()]).toEqual([undefined, 'a1 b1 c1']);
  });

  it('keeps a conflicting batch on the stack, and lets the caller undo an earlier one by offset', () => {
    const { store, write, texts, stacks } = open();
    write('ada', 'a', 'a1');
    write('ada', 'b', 'b1');
    write('bob', 'b', 'b2');
    expect(errorOf(() => stacks.undo('ada')).code).toBe('Conflict');
    expect(stacks.undoable('ada')).toEqual([2, 1]);
    store.undo(1, { meta: { actor: 'ada' } });
    expect([texts(), stacks.undoable('ada'), stacks.redoable('ada')]).toEqual(['b2', [2], [4]]);
  });

  it("removes a batch from its author's stack when another user undoes it", () => {
    const { store, write, stacks } = open();
    write('ada', 'a', 'a1');
    store.undo(1, { meta: { actor: 'moderator' } });
    expect([stacks.undoable('ada'), stacks.redoable('ada')]).toEqual([[], []]);
    expect(stacks.undoable('moderator')).toEqual([2]);
    store.undo(2);
    expect([stacks.undoable('moderator'), stacks.redoable('moderator')]).toEqual([[], []]);
  });

  it('passes options on', () => {
    const { store, write, stacks } = open();
    write('ada', 'a', 'a1');
    const compensate = () => 'done';
    const undone = stacks.undo('ada', { id: 'request-1', meta: { correlation: 'c' }, compensate });
    expect(undone).toMatchObject({ id: 'request-1', result: 'done' });
    expect(store.batch(2).meta).toEqual({ actor: 'ada', correlation: 'c', undoes: 1 });
  });

  it('leaves out batches that retention has removed, and is empty after a restore', async () => {
    const { store, write, stacks } = open({ keep: { batches: 3 } });
    for (let n = 0; n < 5; n++) write('ada', 'a', `a${n}`);
    expect(stacks.undoable('ada')).toEqual([5, 4, 3]);
    for (let n = 0; n < 9; n++) write('bob', 'b', `b${n}`);
    expect([stacks.undoable('ada'), stacks.undoable('bob')]).toEqual([[], [14, 13, 12]]);
    await store.restore(await readSnapshot(await store.snapshot().toBytes()), { lineage: 'other' });
    write('bob', 'b', 'b9');
    expect(stacks.undoable('bob')).toEqual([15]);
  });

  it('can start with empty stacks', () => {
    const { store, write } = open();
    write('ada', 'a', 'a1');
    const stacks = undoStacks(store, { from: store.head + 1 });
    write('ada', 'a', 'a2');
    expect(stacks.undoable('ada')).toEqual([2]);
  });

  it('refuses an actor that is not a string, and wrong options', () => {
    const { store, stacks } = open();
    expect(errorOf(() => stacks.undo(undefined as never)).code).toBe('OptionInvalid');
    expect(errorOf(() => undoStacks(store, { from: 'head' as never })).code).toBe('OptionInvalid');
    expect(errorOf(() => undoStacks(store, { since: 1 } as never)).code).toBe('OptionInvalid');
  });

  it('survives a restart with a durable log, and does not undo a batch twice while the log is written', async () => {
    const medium = new MemoryMedium();
    const first = await openStore({ tables, log: medium.plan() });
    for (const text of ['a1', 'a2', 'a3'])
      await first.transact((tx) => tx.notes.put({ id: 'a', text }), { meta: { actor: 'ada' } });
    await first.close();
    const store = await openStore({ tables, log: medium.plan() });
    const stacks = undoStacks(store);
    const undone = await Promise.all([stacks.undo('ada'), stacks.undo('ada')]);
    expect(undone.map((batch) => batch?.meta['undoes'])).toEqual([3, 2]);
    expect(store.now().notes.get('a')?.text).toBe('a1');
    await stacks.redo('ada');
    expect([stacks.undoable('ada'), stacks.redoable('ada')]).toEqual([[6, 1], [4]]);
    await store.close();
  });
});

describe('undoStacks with transactions that wait for the log', () => {
  const writer = (store: Pick<DurableStore<typeof tables>, 'transact'>, actor: string) => (id: string) =>
    store.transact((tx) => tx.notes.put({ id, text: id }), { meta: { actor } });
  const idsIn = (store: Pick<DurableStore<typeof tables>, 'now'>) => [...store.now().notes.scan()].map(({ id }) => id);

  it('undoes and redoes them in the order of the calls', async () => {
    await using store = await openStore({ tables, log: new MemoryMedium().plan() });
    const [stacks, write] = [undoStacks(store), writer(store, 'ada')];
    await write('old');
    await Promise.all([write('new'), stacks.undo('ada')]);
    expect(idsIn(store)).toEqual(['old']);
    await Promise.all([stacks.undo('ada'), stacks.redo('ada')]);
    expect(idsIn(store)).toEqual(['old']);
    const last = write('last');
    expect([stacks.redo('ada'), stacks.undoable('ada')]).toEqual([undefined, [6, 5]]);
    await last;
  });

  it('undoes the right batch when another process takes its offset', async () => {
    const medium = new BlockMedium();
    const join = () =>
      openStore({
        tables,
        log: sharedLog(() => Promise.resolve(medium.open()), { name: 'notes', writers: 'many' }),
        retain: 'all',
      });
    await using one = await join();
    await using other = await join();
    const work = async (store: typeof one, actor: string) => {
      const [stacks, write] = [undoStacks(store), writer(store, actor)];
      await Promise.all([write(`${actor} x`), stacks.undo(actor)]);
      for (let i = 0; i < 5; i++) await Promise.all([write(`${actor} ${i}`), write(`${actor} x`), stacks.undo(actor)]);
      return stacks;
    };
    const [stacks] = await Promise.all([work(one, 'ada'), work(other, 'bob')]);
    await one.sync();
    expect(idsIn(one)).toEqual(['ada', 'bob'].flatMap((actor) => [0, 1, 2, 3, 4].map((i) => `${actor} ${i}`)));
    const fresh = undoStacks(one);
    for (const actor of ['ada', 'bob'])
      expect([stacks.undoable(actor), stacks.redoable(actor)]).toEqual([fresh.undoable(actor), fresh.redoable(actor)]);
    expect((await Promise.all([writer(one, 'ada')('y'), stacks.undo('eve')]))[1]).toBeUndefined();
  });
});

describe('undoStacks after the history has changed', () => {
  it('forgets the batches that a restore has replaced within the lineage', async () => {
    const { store, write, stacks } = open();
    const snapshot = await store.snapshot().toBytes();
    write('ada', 'a', 'a1');
    expect(stacks.undoable('ada')).toEqual([1]);
    await store.restore(snapshot, { lineage: store.lineage });
    write('bob', 'b', 'b1');
    expect([stacks.undoable('ada'), stacks.undoable('bob')]).toEqual([[], [1]]);
  });

  it('ignores batches before `from`, even if it is first read before the store reaches that offset', () => {
    const { store, write } = open();
    const stacks = undoStacks(store, { from: 2 });
    expect(stacks.undoable('ada')).toEqual([]);
    for (const text of ['a1', 'a2']) write('ada', 'a', text);
    expect(stacks.undoable('ada')).toEqual([2]);
  });
});
