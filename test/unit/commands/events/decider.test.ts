import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  decideOn,
  decider,
  openStore,
  table,
  type FactOf,
  type StoreOptions,
} from '../../../../src/entries/index.js';
import { specificationOf } from '../../../../src/entries/testing.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Added: t.strict({ n: t.Int }), Reset: t.strict({}), Other: t.strict({}) };
type Fact = FactOf<typeof events>;

let evolveCalls = 0;
/** Adds numbers up to a sum of 10. */
const capped = decider({
  initialState: () => 0,
  evolve: (sum: number, event: Fact) => {
    evolveCalls++;
    return event.type === 'Added' ? sum + event.data.n : event.type === 'Reset' ? 0 : sum;
  },
  decide: (command: number | 'reset' | 'nothing' | 'both', sum): Fact | Fact[] => {
    if (command === 'nothing') return [];
    if (command === 'reset') return { type: 'Reset', data: {} };
    if (command === 'both')
      return [
        { type: 'Reset', data: {} },
        { type: 'Added', data: { n: sum } },
      ];
    if (sum + command > 10) throw new Error(`${sum + command} is too much`);
    return { type: 'Added', data: { n: command } };
  },
});
const open = (options: Partial<StoreOptions<typeof tables, typeof events>> = {}) =>
  createStore({ tables, events, ...options });

describe('decideOn', () => {
  it('folds the stream, emits the decided events, and returns the new state', () => {
    const store = open();
    store.transact((tx) => decideOn(tx, 's', capped, 3));
    const { result, events: emitted } = store.transact((tx) => decideOn(tx, 's', capped, 4));
    expect(result).toEqual({ events: emitted, state: 7, position: 2 });
    expect(emitted).toEqual([{ type: 'Added', data: { n: 4 }, stream: 's', position: 2 }]);
    const both = store.transact((tx) => decideOn(tx, 's', capped, 'both'));
    expect(both.result).toMatchObject({ state: 7, position: 4 });
    expect(both.events.map(({ type }) => type)).toEqual(['Reset', 'Added']);
    expect(store.transact((tx) => decideOn(tx, 's', capped, 'nothing'))).toMatchObject({
      appended: false,
      result: { events: [], state: 7, position: 4 },
    });
  });

  it('sees earlier decisions of its transaction, and is rolled back with it', () => {
    const store = open();
    const twice = () => store.transact((tx) => [decideOn(tx, 's', capped, 6), decideOn(tx, 's', capped, 6)]);
    expect(twice).toThrow('12 is too much');
    expect(store.head).toBe(0);
    const { result } = store.transact((tx) => [decideOn(tx, 's', capped, 6), decideOn(tx, 's', capped, 4)]);
    expect(result[1]).toMatchObject({ state: 10, position: 2 });
  });

  it('counts events of other types in the position', () => {
    const store = open();
    store.transact((tx) => [tx.emit('Other', {}, { stream: 's' }), tx.emit('Added', { n: 2 }, { stream: 's' })]);
    expect(store.transact((tx) => decideOn(tx, 's', capped, 1)).result).toMatchObject({ state: 3, position: 3 });
  });

  it('continues from a saved state without reading older events', () => {
    const store = open({ keep: { batches: 1 } });
    for (let i = 0; i < 3; i++)
      store.transact((tx) => decideOn(tx, 's', capped, 1, { from: { position: i, state: i } }));
    expect(errorOf(() => store.transact((tx) => decideOn(tx, 's', capped, 1))).code).toBe('OffsetCompacted');
    evolveCalls = 0;
    const { result } = store.transact((tx) => decideOn(tx, 's', capped, 1, { from: { position: 3, state: 3 } }));
    expect(result).toMatchObject({ state: 4, position: 4 });
    expect(evolveCalls).toBe(1);
  });

  it('throws if the stream is not at the expected position, and for invalid options and decisions', () => {
    const store = open();
    const decide = (options: object, by: object = capped) =>
      errorOf(() => store.transact((tx) => decideOn(tx, 's', by as typeof capped, 1, options)));
    expect(decide({ expect: 'exists' })).toMatchObject({ code: 'Conflict', stream: 's' });
    store.transact((tx) => decideOn(tx, 's', capped, 1, { expect: 'absent' }));
    store.transact((tx) => decideOn(tx, 's', capped, 1, { expect: 1 }));
    expect(decide({ expect: 1 })).toMatchObject({ code: 'Conflict', requested: 1, actual: 2 });
    expect(decide({ expects: 1 }).code).toBe('OptionInvalid');
    expect(decide({ from: { at: 1 } }).code).toBe('OptionInvalid');
    expect(decide({ from: { position: -2, state: 1 } }).code).toBe('RangeInvalid');
    expect(decide({ from: { position: NaN, state: 1 } }).code).toBe('RangeInvalid');
    expect(decide({ from: { position: 3, state: 1 } })).toMatchObject({ code: 'Conflict', stream: 's', actual: 2 });
    for (const odd of [undefined, 5, Promise.resolve([]), [null]])
      expect(decide({}, { ...capped, decide: () => odd })).toMatchObject({ code: 'EventInvalid' });
    expect(decide({}, { ...capped, decide: () => ({ type: 'Gone', data: {} }) }).code).toBe('EventUnknown');
    expect(store.head).toBe(2);
  });

  it('sees batches that the log has not written yet', async () => {
    const store = await openStore({ tables, events, log: new MemoryMedium().plan() });
    const all = [4, 4, 4].map((n) => store.transact((tx) => decideOn(tx, 's', capped, n).state));
    const outcomes = await Promise.allSettled(all);
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected']);
    expect(store.stream('s').head).toBe(2);
    await store.close();
  });

  it('rejects a decider whose members are not functions', () => {
    expect(errorOf(() => decider({ ...capped, evolve: 5 } as never))).toMatchObject({ path: 'evolve' });
    expect(errorOf(() => decider(undefined as never)).code).toBe('DefinitionInvalid');
  });
});

describe('specificationOf', () => {
  const given = specificationOf(capped);
  const added = (n: number): Fact => ({ type: 'Added', data: { n } });
  const messageOf = (run: () => unknown): string => {
    try {
      run();
    } catch (error) {
      return (error as Error).message;
    }
    return 'nothing';
  };

  /** A decision that throws '11 is too much'. */
  const tooMuch = () => given([added(8)]).when(3);

  it('passes if the decider meets the specification', () => {
    given([]).when(3).then(added(3)).thenState(3);
    const three = given([added(3)]);
    three.when('both').then([{ type: 'Reset', data: {} }, added(3)]);
    three.when('nothing').thenNothing().thenState(3);
    tooMuch().thenThrows();
    tooMuch().thenThrows('too much');
    tooMuch().thenThrows(/^11 /);
    tooMuch().thenThrows((error) => error instanceof Error);
  });

  it('reports the first difference', () => {
    expect(messageOf(() => given([]).when(3).then(added(4)))).toMatch(
      /^the events differ at 0\.data\.n: .*3.* instead of .*4/,
    );
    expect(messageOf(() => given([]).when(3).then([]))).toMatch(/^the events differ at 0/);
    expect(messageOf(() => given([]).when(3).thenNothing())).toMatch(/^the events differ at 0/);
    expect(messageOf(() => given([]).when(3).thenState(4))).toBe('the state differs at the whole: 3 instead of 4');
    expect(messageOf(() => given([]).when(3).thenThrows())).toMatch(/^expected an error to be thrown/);
    for (const expected of ['else', /else/, () => false])
      expect(messageOf(() => tooMuch().thenThrows(expected))).toMatch(/^the error differs/);
  });

  it('rethrows an unexpected error of the decider', () => {
    expect(messageOf(() => tooMuch().then(added(3)))).toBe('11 is too much');
    expect(messageOf(() => tooMuch().thenNothing())).toBe('11 is too much');
    expect(messageOf(() => tooMuch().thenState(3))).toBe('11 is too much');
  });

  it.each<[unknown, unknown, boolean]>([
    [{ a: undefined }, {}, true],
    [{ a: null }, {}, false],
    [[undefined], [], false],
    [new Date(1), new Date(1), true],
    [new Date(1), new Date(2), false],
    [new Date(1), 1, false],
    [Uint8Array.of(1), Uint8Array.of(1), true],
    [Uint8Array.of(1), [1], false],
    [{ 0: 1 }, [1], false],
    [NaN, NaN, true],
    [{ a: { b: [1] } }, { a: { b: [2] } }, false],
  ])('compares %j with %j', (a, b, isSame) => {
    const echo = decider({
      initialState: () => a,
      evolve: (state: unknown) => state,
      decide: (): [] => [],
    });
    expect(messageOf(() => specificationOf(echo)([]).when(undefined).thenState(b)) === 'nothing').toBe(isSame);
  });
});
