import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createFsm } from '../../../src/entries/fsm.js';
import { command, Id, tables } from '../../support/state-machines/task-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

it('createFsm rejects invalid options and commands', () => {
  const expectRejected = (options: object) =>
    expect(() => createFsm({ tables, ...options } as never)).toThrow(withCode('DefinitionInvalid'));
  expectRejected({});
  expectRejected({ commands: {} });
  expectRejected({ commands: { a: command(Id, () => 1) }, onInvalid: 'panic' });
  expectRejected({ commands: { a: command(Id, () => 1) }, clock: () => 1 });
  expectRejected({ commands: { a: command(Id, () => 1, { version: 2 }) } });
  expectRejected({ commands: { a: command(Id, () => 1, { version: 0 }) } });
  expectRejected({ commands: { a: command(Id, () => 1, { upcasts: { 1: { codec: Id, to: () => ({ id: '' }) } } }) } });
  expectRejected({ commands: { ['a'.repeat(256)]: command(Id, () => 1) } });
  expect(() => command(Id, 'not a function' as never)).toThrow(withCode('DefinitionInvalid'));
  expectRejected({ commands: { a: command(t.strict({ f: t.Function }), () => 1) } });
});
