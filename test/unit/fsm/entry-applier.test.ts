import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { machine } from '../../support/state-machines/row-machine.js';
import { command, entryOf, Id, tables, taskMachine } from '../../support/state-machines/task-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

describe('apply', () => {
  it('returns an answer and appends one batch for each entry, even if the command is rejected', () => {
    const fsm = taskMachine();
    const apply = (index: number, name: 'create' | 'complete' | 'look', id: string) =>
      fsm.apply(entryOf(fsm, index, name, id));
    expect(apply(3, 'create', 'a')).toEqual({ status: 'accepted', index: 3, offset: 1, value: 'a' });
    expect(apply(4, 'create', 'a')).toMatchObject({ status: 'rejected', index: 4, offset: 2, code: 'UniqueViolation' });
    expect(apply(7, 'complete', 'a')).toEqual({ status: 'accepted', index: 7, offset: 3, value: 1 });
    expect(apply(8, 'look', 'a')).toEqual({ status: 'accepted', index: 8, offset: 4, value: true });
    expect(apply(9, 'complete', 'b')).toMatchObject({ status: 'rejected', code: 'RowNotFound' });
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([9, 5]);
    const batches = [1, 2, 3, 4, 5].map((offset) => fsm.store.batch(offset));
    expect(
      batches.map(({ id, at, meta, changes }) => [id, at, meta['outcome'], meta['command'], changes.length]),
    ).toEqual([
      ['3', 30, 'accepted', 'create', 1],
      ['4', 40, 'rejected', 'create', 0],
      ['7', 70, 'accepted', 'complete', 1],
      ['8', 80, 'accepted', 'look', 0],
      ['9', 90, 'rejected', 'complete', 0],
    ]);
    expect(batches[0]!.meta).toEqual({ index: 3, term: 1, outcome: 'accepted', command: 'create' });
    expect(batches[1]!.meta).toMatchObject({ code: 'UniqueViolation' });
  });

  it('rolls back a command that throws, and returns the error in the answer', () => {
    const fsm = taskMachine();
    for (const [index, id] of [
      [1, 'never'],
      [2, 'odd'],
    ] as const)
      fsm.apply(entryOf(fsm, index, 'create', id));
    expect(fsm.apply(entryOf(fsm, 3, 'complete', 'never'))).toEqual({
      status: 'rejected',
      index: 3,
      offset: 3,
      code: 'Never',
      message: 'not this one',
      data: { index: 3 },
    });
    expect(fsm.apply(entryOf(fsm, 4, 'complete', 'odd'))).toMatchObject({ code: 'CommandFailed', message: 'odd' });
    expect([...fsm.store.now().tasks.scan()].map(({ done }) => done)).toEqual([false, false]);
    fsm.apply(entryOf(fsm, 5, 'create', 'a'));
    expect(fsm.apply(entryOf(fsm, 6, 'complete', 'a'))).toMatchObject({ value: 1 });
  });

  it('ignores entries that were already applied, and allows gaps between indexes', () => {
    const fsm = taskMachine();
    const first = entryOf(fsm, 5, 'create', 'a');
    fsm.apply(first);
    const hash = fsm.stateHash();
    expect(fsm.apply(first)).toEqual({ status: 'repeated', index: 5 });
    expect(fsm.apply(entryOf(fsm, 2, 'create', 'b'))).toEqual({ status: 'repeated', index: 2 });
    expect([fsm.store.head, fsm.stateHash()]).toEqual([1, hash]);
    expect(fsm.applyBatch([first, entryOf(fsm, 9, 'look', 'a'), entryOf(fsm, 9, 'look', 'a')])).toMatchObject([
      { status: 'repeated' },
      { status: 'accepted', index: 9 },
      { status: 'repeated' },
    ]);
  });

  it('halts if the last applied index arrives again with a different term', () => {
    const fsm = taskMachine();
    const first = entryOf(fsm, 5, 'create', 'a');
    fsm.apply(first);
    const error = errorOf(() => fsm.apply({ ...first, term: first.term + 1 }));
    expect([error.code, error.offset, fsm.store.head]).toEqual(['EntryInvalid', 5, 1]);
    expect(errorOf(() => fsm.apply(first))).toBe(error);
  });

  it('stores the events of accepted commands in the batch of the entry', () => {
    const events = { TaskAdded: t.strict({ id: t.string }) };
    const on = commandOn(tables, events);
    const fsm = createFsm({
      tables,
      events,
      commands: {
        add: on(t.strict({ id: t.string }), (tx, { id }) => {
          tx.emit('TaskAdded', { id }, { stream: 'tasks' });
          tx.tasks.insert({ id, done: false, at: 0 });
        }),
      },
    });
    const add = (index: number, id: string) =>
      fsm.apply({ index, term: 1, data: fsm.encode('add', { id }, { at: index }) }).status;
    expect([add(1, 'a'), add(2, 'a'), add(3, 'b')]).toEqual(['accepted', 'rejected', 'accepted']);
    expect([...fsm.store.stream('tasks').read()].map(({ data, position }) => [data.id, position])).toEqual([
      ['a', 1],
      ['b', 2],
    ]);
    expect(fsm.store.batch(2)).toMatchObject({ events: [], changes: [] });
  });

  it('uses the time of the entry, or that of the previous one if it is later', () => {
    const fsm = taskMachine();
    fsm.apply(entryOf(fsm, 1, 'create', 'a', 500));
    fsm.apply(entryOf(fsm, 2, 'create', 'b', 400));
    expect([...fsm.store.now().tasks.scan()].map(({ at }) => at)).toEqual([500, 500]);
    expect([1, 2].map((offset) => fsm.store.batch(offset).at)).toEqual([500, 500]);
  });

  it('halts at a gap if `contiguous` is set', () => {
    const fsm = taskMachine({ contiguous: true });
    fsm.apply(entryOf(fsm, 1, 'create', 'a'));
    expect(() => fsm.apply(entryOf(fsm, 3, 'create', 'b'))).toThrow(withCode('EntryInvalid'));
    expect(() => fsm.apply(entryOf(fsm, 2, 'create', 'b'))).toThrow(withCode('EntryInvalid'));
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([1, 1]);
  });
});

describe('an invalid entry', () => {
  const otherCommands = createFsm({ tables, commands: { other: command(Id, () => 1) } });
  const newerVersion = createFsm({
    tables,
    commands: {
      look: command(Id, () => 1, { version: 2, upcasts: { 1: { codec: Id, to: (old: t.TypeOf<typeof Id>) => old } } }),
    },
  });
  it.each<[string, Uint8Array]>([
    ['no bytes', new Uint8Array()],
    ['other bytes', Uint8Array.of(9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9, 9)],
    ['an unknown command', otherCommands.encode('other', { id: 'a' }, { at: 1 })],
    ['an unknown version', newerVersion.encode('look', { id: 'a' }, { at: 1 })],
    ['a truncated input', taskMachine().encode('look', { id: 'abc' }, { at: 1 }).slice(0, -2)],
    ['an input with extra bytes', Uint8Array.from([...taskMachine().encode('look', { id: 'abc' }, { at: 1 }), 0])],
  ])('halts the machine, or is skipped if `onInvalid` is `skip`: %s', (_what, data) => {
    const [halting, skipping] = [taskMachine(), taskMachine({ onInvalid: 'skip' })];
    expect(() => halting.apply({ index: 1, term: 1, data })).toThrow(withCode('EntryInvalid'));
    expect(() => halting.apply(entryOf(halting, 2, 'create', 'a'))).toThrow(withCode('EntryInvalid'));
    expect([halting.appliedIndex, halting.store.head]).toEqual([0, 0]);
    expect(skipping.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'skipped', index: 1, offset: 1 });
    expect(skipping.apply(entryOf(skipping, 2, 'create', 'a'))).toMatchObject({ status: 'accepted', offset: 2 });
    expect(skipping.store.batch(1)).toMatchObject({ changes: [], meta: { outcome: 'skipped' } });
  });

  it('without a valid index, or of the wrong type, is rejected without halting the machine', () => {
    const fsm = machine();
    const data = fsm.encode('put', { id: 'a', n: 1 }, { at: 0 });
    expect(fsm.apply({ index: 2 ** 53 - 1, term: 1, data })).toMatchObject({ status: 'accepted', index: 2 ** 53 - 1 });
    const other = machine();
    for (const index of [2 ** 53, 0, -1, 0.5, Number.NaN, '3', undefined, 1n])
      expect(() => other.apply({ index: index as number, term: 1, data })).toThrow(withCode('OptionInvalid'));
    for (const entries of [undefined, 5, new Set([{ index: 1, term: 1, data }])])
      expect(() => other.applyBatch(entries as never)).toThrow(withCode('OptionInvalid'));
    for (const entry of [undefined, null, 5])
      expect(() => other.apply(entry as never)).toThrow(withCode('OptionInvalid'));
    expect(other.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'accepted' });
  });
});
