import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { Rejection } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { MemoirError } from '../../../src/entries/index.js';
import { command, tables } from '../../support/state-machines/row-machine.js';

/** A machine whose command `fail` writes a row and then throws a value. */
const throwing = (thrown: () => unknown) =>
  createFsm({
    tables,
    commands: {
      fail: command(
        t.strict({}),
        (tx) => {
          tx.rows.put({ id: 'a', n: 1 });
          throw thrown();
        },
        { allow: true },
      ),
      ask: command(t.strict({}), () => 1, { allow: true }),
    },
  });

const throwWhenRead = (): never => {
  throw new Error('cannot be read');
};

describe('a command that throws', () => {
  it.each<readonly [string, () => unknown, string]>([
    ['an object without a prototype', () => Object.create(null), 'CommandFailed'],
    ['an object that cannot be converted to text', () => ({ toString: throwWhenRead }), 'CommandFailed'],
    [
      'an error without a message',
      () => Object.defineProperty(new Error('a'), 'message', { get: throwWhenRead }),
      'CommandFailed',
    ],
    ['an error whose message is not a string', () => Object.assign(new Error('a'), { message: 5 }), 'CommandFailed'],
    ['a proxy that throws', () => new Proxy({}, { getPrototypeOf: throwWhenRead }), 'CommandFailed'],
    ['a symbol', () => Symbol('s'), 'CommandFailed'],
    ['undefined', () => undefined, 'CommandFailed'],
    ['a Rejection whose code is a symbol', () => new Rejection(Symbol('s') as never, 'no'), 'CommandFailed'],
    ['a Rejection whose code is not well-formed', () => new Rejection('\ud800', 'no'), 'CommandFailed'],
    ['a Rejection without a code', () => new Rejection(undefined as never, 'no'), 'CommandFailed'],
    ['a Rejection whose code is too long', () => new Rejection('x'.repeat(1e6), 'no'), 'CommandFailed'],
    ['an error of another store, which is full', () => new MemoirError('HistoryFull', 'full'), 'HistoryFull'],
    ['an error of another store, which is closed', () => new MemoirError('StoreClosed', 'closed'), 'StoreClosed'],
  ])('is rejected, and appends one batch without changes: %s', (_, thrown, expected) => {
    const fsm = throwing(thrown);
    const data = (name: 'fail' | 'ask') => fsm.encode(name, {}, { at: 0 });
    const answer = fsm.apply({ index: 1, term: 1, data: data('fail') });
    expect(answer).toMatchObject({ status: 'rejected', code: expected, index: 1, offset: 1 });
    expect(typeof (answer as { message?: unknown }).message).toBe('string');
    expect([fsm.appliedIndex, fsm.store.head, fsm.store.now().rows.size]).toEqual([1, 1, 0]);
    expect(fsm.apply({ index: 2, term: 1, data: data('ask') })).toMatchObject({ status: 'accepted', offset: 2 });
  });

  it('is rejected if it applies another entry', () => {
    const fsm = createFsm({
      tables,
      commands: {
        ask: command(t.strict({}), () => 1, { allow: true }),
        nest: command(t.strict({}), (): unknown => apply(9, 'ask'), { allow: true }),
      },
    });
    const apply = (index: number, name: 'ask' | 'nest'): unknown =>
      fsm.apply({ index, term: 1, data: fsm.encode(name, {}, { at: index }) });
    expect(apply(1, 'nest')).toMatchObject({ status: 'rejected', code: 'NestedTransaction', offset: 1 });
    expect([fsm.appliedIndex, fsm.store.head, fsm.store.batch(1).at]).toEqual([1, 1, 1]);
  });
});
