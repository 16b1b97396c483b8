import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createFsm, type Entry } from '../../../src/entries/fsm.js';
import { MemoirError } from '../../../src/entries/index.js';
import { command, machine, put, tables } from '../../support/state-machines/row-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

describe('a stack overflow', () => {
  const deep = (n: number): number => (n === 0 ? 0 : 1 + deep(n - 1));
  const make = (mode: 'development' | 'production', options: object = {}) =>
    createFsm({
      tables,
      mode,
      onInvalid: 'skip',
      ...options,
      commands: {
        put: command(t.strict({ id: t.string, n: t.number }), (tx, { id, n }) => {
          tx.rows.put({ id, n: 1 });
          tx.rows.put({ id, n: deep(n) });
        }),
        old: command(t.strict({ id: t.string }), () => 1, {
          version: 2,
          upcasts: { 1: { codec: t.strict({ n: t.number }), to: ({ n }: { n: number }) => ({ id: `${deep(n)}` }) } },
        }),
      },
    });

  it.each(['development', 'production'] as const)(
    'halts the machine in %s, since it may not occur on other nodes',
    (mode) => {
      const fsm = make(mode);
      const entry = (index: number, n: number): Entry => ({
        index,
        term: 1,
        data: fsm.encode('put', { id: 'a', n }, { at: 0 }),
      });
      fsm.apply(entry(1, 5));
      const before = fsm.stateHash();
      expect(() => fsm.apply(entry(2, 1e6))).toThrow(withCode('EntryInvalid'));
      expect(() => fsm.apply(entry(3, 5))).toThrow(withCode('EntryInvalid'));
      expect([fsm.appliedIndex, fsm.store.head, fsm.stateHash()]).toEqual([1, 1, before]);
    },
  );

  it('also halts it in a purity check and in an upcast', () => {
    const twice = make('production', { checkPurity: { every: 1 } });
    const data = twice.encode('put', { id: 'a', n: 1e6 }, { at: 0 });
    expect(() => twice.apply({ index: 1, term: 1, data })).toThrow(withCode('EntryInvalid'));
    const before = createFsm({ tables, commands: { old: command(t.strict({ n: t.number }), () => 1) } });
    const old = before.encode('old', { n: 1e6 }, { at: 0 });
    for (const mode of ['development', 'production'] as const)
      expect(() => make(mode).apply({ index: 1, term: 1, data: old })).toThrow(withCode('EntryInvalid'));
  });

  it('is distinguished from other RangeErrors, which reject the command', () => {
    const fsm = createFsm({ tables, commands: { a: command(t.strict({}), () => 'a'.repeat(-1).length) } });
    expect(fsm.apply({ index: 1, term: 1, data: fsm.encode('a', {}, { at: 0 }) })).toMatchObject({
      status: 'rejected',
      code: 'CommandFailed',
    });
  });
});

describe('an inconsistent state', () => {
  it('halts the machine', () => {
    const broken = new MemoirError('Defect', 'an index has an entry for every key of its rows');
    const fsm = createFsm({
      tables,
      commands: {
        break: command(t.strict({}), () => {
          throw broken;
        }),
        ask: command(t.strict({}), () => 1),
      },
    });
    const data = (name: 'break' | 'ask') => fsm.encode(name, {}, { at: 0 });
    expect(fsm.apply({ index: 1, term: 1, data: data('ask') })).toMatchObject({ status: 'accepted' });
    for (const [index, name] of [
      [2, 'break'],
      [2, 'break'],
      [3, 'ask'],
    ] as const)
      expect(() => fsm.apply({ index, term: 1, data: data(name) })).toThrow(broken);
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([1, 1]);
  });
});

describe('an entry that exceeds the limit of history', () => {
  it('throws without halting the machine, and can be applied again after a snapshot was released', () => {
    const fsm = machine({ pinnedBytesMax: 2000, keep: { batches: 1 } });
    const snapshot = fsm.snapshot();
    const apply = () => {
      for (let index = fsm.appliedIndex + 1; index < 5000; index++) put(fsm, index, 'a');
    };
    expect(apply).toThrow(withCode('HistoryFull'));
    const { appliedIndex } = fsm;
    expect(() => put(fsm, appliedIndex + 1, 'a', 7)).toThrow(withCode('HistoryFull'));
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([appliedIndex, appliedIndex]);
    snapshot.release();
    expect(put(fsm, appliedIndex + 1, 'a', 7)).toMatchObject({ status: 'accepted', index: appliedIndex + 1 });
  });
});
