/**
 * Compares the checker with a search of all orders, for short random histories of a register with several clients. Some
 * operations have no response.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { linearizable, type Operation } from '../../../../../src/entries/testing.js';
import { runs } from '../../../../support/setup/runs.js';

type Input = { readonly set: number } | { readonly add: number } | { readonly get: true };
type RegisterOperation = Operation<Input, number>;

const register = {
  initial: 0,
  step: (value: number, input: Input): readonly [number, number] => {
    const next = 'set' in input ? input.set : 'add' in input ? value + input.add : value;
    return [next, next];
  },
};

/** The definition: there is an order, consistent with real time, in which every operation has its actual output. */
function hasValidOrder(history: readonly RegisterOperation[]): boolean {
  const search = (remaining: readonly RegisterOperation[], state: number): boolean => {
    if (remaining.every(({ returned }) => returned === undefined)) return true;
    const earliest = Math.min(...remaining.map(({ returned }) => returned ?? Infinity));
    return remaining.some((one) => {
      if (one.called > earliest) return false;
      const [next, output] = register.step(state, one.input);
      if (one.returned !== undefined && output !== one.output) return false;
      return search(
        remaining.filter((other) => other !== one),
        next,
      );
    });
  };
  return search(history, register.initial);
}

const input: fc.Arbitrary<Input> = fc.oneof(
  fc.record({ set: fc.nat(2) }),
  fc.record({ add: fc.constant(1) }),
  fc.record({ get: fc.constant(true as const) }),
);
const random: fc.Arbitrary<RegisterOperation> = fc
  .record({ called: fc.nat(12), duration: fc.option(fc.nat(6), { nil: undefined, freq: 6 }), input, output: fc.nat(3) })
  .map(({ called, duration, ...rest }) => ({
    called,
    returned: duration === undefined ? undefined : called + duration,
    ...rest,
  }));

/** A valid history: operations take effect in order, but are called earlier and return later. */
const valid: fc.Arbitrary<RegisterOperation[]> = fc
  .array(fc.record({ input, early: fc.nat(40), late: fc.option(fc.nat(40), { nil: undefined, freq: 5 }) }), {
    maxLength: 40,
  })
  .map((steps) => {
    let state = register.initial;
    return steps.map(({ input: one, early, late }, i) => {
      const [next, output] = register.step(state, one);
      state = next;
      const returned = late === undefined ? undefined : i * 10 + 1 + late;
      return { called: i * 10 - early, returned, input: one, output };
    });
  });

describe('the linearizability checker', () => {
  it('agrees with a search of all orders', async () => {
    const verdicts = { yes: 0, no: 0 };
    await fc.assert(
      fc.property(fc.array(random, { maxLength: 6 }), (history) => {
        const violation = linearizable(history, register);
        verdicts[violation === undefined ? 'yes' : 'no']++;
        expect(violation === undefined).toBe(hasValidOrder(history));
        if (violation === undefined) return;
        expect(linearizable([...violation.explained], register)).toBeUndefined();
        expect(history).toContain(violation.unexplained);
      }),
      { numRuns: runs(600) },
    );
    expect(Math.min(verdicts.yes, verdicts.no)).toBeGreaterThan(10);
  });

  it('accepts valid histories', async () => {
    await fc.assert(
      fc.property(valid, (history) => {
        expect(linearizable(history, register)).toBeUndefined();
      }),
      { numRuns: runs(100) },
    );
  });

  it('finds stale reads, lost writes and repeated operations', () => {
    const operation = (called: number, returned: number, what: Input, output: number): RegisterOperation => ({
      called,
      returned,
      input: what,
      output,
    });
    const stale = [operation(1, 2, { set: 1 }, 1), operation(3, 4, { get: true }, 0)];
    expect(linearizable(stale, register)).toEqual({ about: undefined, explained: [stale[0]], unexplained: stale[1] });
    const lost = [operation(1, 2, { add: 1 }, 1), operation(3, 4, { add: 1 }, 1)];
    expect(linearizable(lost, register)?.unexplained).toBe(lost[1]);
    const twice = [operation(1, 2, { add: 1 }, 1), operation(3, 4, { get: true }, 2)];
    expect(linearizable(twice, register)?.unexplained).toBe(twice[1]);
    // An operation without a response may have taken effect.
    expect(linearizable([...twice, { called: 0, returned: undefined, input: { add: 1 } }], register)).toBeUndefined();
    // Two reads during a write see the new value, then the old one.
    const reverted = [
      operation(1, 9, { set: 2 }, 2),
      operation(2, 3, { get: true }, 2),
      operation(4, 5, { get: true }, 0),
    ];
    expect(linearizable(reverted, register)?.unexplained).toBe(reverted[2]);
  });

  it('terminates if many operations have no response', () => {
    const writes = Array.from({ length: 120 }, (_, i): RegisterOperation => {
      return { called: i, returned: i + 30, input: { set: i }, output: i };
    });
    const withoutResponse = Array.from({ length: 40 }, (_, i): RegisterOperation => {
      return { called: i, returned: undefined, input: i % 2 === 0 ? { get: true } : { set: 1000 + i } };
    });
    const stale: RegisterOperation = { called: 500, returned: 501, input: { get: true }, output: 3 };
    expect(linearizable([...writes, ...withoutResponse], register)).toBeUndefined();
    const few = [...writes.slice(0, 8), ...withoutResponse.slice(0, 8)];
    expect(linearizable([...few, { ...stale, output: 9999 }], register)?.unexplained.output).toBe(9999);
    expect(() => linearizable([{ ...stale, returned: 1 }], register)).toThrow(RangeError);
    expect(() => linearizable([{ ...stale, called: NaN }], register)).toThrow(RangeError);
  });

  it('checks independent keys separately', () => {
    const keyed = { ...register, about: (what: Input) => Object.keys(what).join() };
    const one: RegisterOperation = { called: 1, returned: 2, input: { set: 1 }, output: 1 };
    const other: RegisterOperation = { called: 3, returned: 4, input: { get: true }, output: 5 };
    expect(linearizable([one, other], keyed)).toEqual({ about: 'get', explained: [], unexplained: other });
    expect(linearizable([one, { ...other, output: 0 }], keyed)).toBeUndefined();
  });
});
