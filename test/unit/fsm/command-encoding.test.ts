import { describe, expect, it, vi } from 'vitest';

import { machine, put } from '../../support/state-machines/row-machine.js';
import { taskMachine } from '../../support/state-machines/task-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

describe('an encoded command', () => {
  it('has the same bytes as an equal command', () => {
    const at = 17;
    const [fsm, other] = [taskMachine(), taskMachine()];
    expect(fsm.encode('create', { id: 'a' }, { at })).toEqual(other.encode('create', { id: 'a' }, { at }));
  });

  it('cannot be created for an unknown command or an invalid input', () => {
    const fsm = taskMachine();
    expect(() => fsm.encode('create', { id: 1 } as never)).toThrow(withCode('RowInvalid'));
    expect(() => fsm.encode('create', { id: 'a', more: 1 } as never)).toThrow(withCode('UnknownField'));
    expect(() => fsm.encode('nope' as never, { id: 'a' } as never)).toThrow(withCode('OptionInvalid'));
  });

  it('is applied or skipped if bytes are changed or missing', () => {
    const command = taskMachine().encode('create', { id: 'ü' }, { at: 1 });
    for (let at = 0; at < command.length; at++) {
      const data = Uint8Array.from(command);
      data[at]! ^= 1 << (at % 8);
      const fsm = taskMachine({ onInvalid: 'skip' });
      expect(['accepted', 'rejected', 'skipped']).toContain(fsm.apply({ index: 1, term: 1, data }).status);
      expect(['accepted', 'skipped']).toContain(fsm.apply({ index: 2, term: 1, data: command.subarray(0, at) }).status);
    }
  });
});

describe('a time that a Date cannot represent', () => {
  it('is rejected by encode, and makes an entry invalid', () => {
    const onError = vi.fn();
    const fsm = machine({ onInvalid: 'skip', onError });
    for (const at of [8.64e15 + 1, -8.64e15 - 1, Number.MAX_SAFE_INTEGER, Number.NaN, 0.5])
      expect(() => fsm.encode('put', { id: 'a', n: 1 }, { at })).toThrow(withCode('OptionInvalid'));
    const data = fsm.encode('put', { id: 'a', n: 1 }, { at: 0 });
    new DataView(data.buffer).setFloat64(3, Number.MAX_SAFE_INTEGER, true);
    expect(fsm.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'skipped' });
    put(fsm, 2, 'a');
    expect(fsm.store.batch(2).at).toBe(2);
    fsm.apply({ index: 3, term: 1, data: fsm.encode('put', { id: 'a', n: 1 }, { at: 8.64e15 }) });
    expect(new Date(fsm.store.batch(3).at).getTime()).toBe(8.64e15);
    expect(onError.mock.calls).toEqual([
      [expect.objectContaining({ code: 'OptionInvalid', path: 'clock', offset: 3 })],
    ]);
  });
});
