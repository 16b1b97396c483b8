import * as fc from 'fast-check';
import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore, decider, projection, table } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { specificationOf } from '../../../../src/entries/testing.js';
import { platform } from '../../../../src/platform/platform.js';
import { guarded } from '../../../../src/platform/runtime/purity-guard.js';

const AT = Date.UTC(2001, 1, 3, 4, 5, 6, 789);

const withoutBatch = <A>(name: string, run: () => A): A => guarded({ name }, run);
const inBatch = <A>(run: () => A, at = AT): A => guarded({ name: 'it', batch: { at, random: () => 0.25 } }, run);

const impureError = (used: string) =>
  expect.objectContaining({ code: 'ImpureFold', message: expect.stringContaining(used) as string });

/** All properties of globals that the guard replaces. */
function guardedProperties(): unknown[] {
  const globals = ['Date', 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'fetch'];
  return [
    ...globals.map((name) => Object.getOwnPropertyDescriptor(globalThis, name)),
    Object.getOwnPropertyDescriptor(Date.prototype, 'constructor'),
    ...['performance', 'crypto', 'Math'].map((name) =>
      Object.getOwnPropertyDescriptors(Reflect.get(globalThis, name) as object),
    ),
    Object.getOwnPropertyDescriptor(AbortSignal, 'timeout'),
    ...['nextTick', 'hrtime', 'uptime'].map((name) =>
      Object.getOwnPropertyDescriptor((globalThis as { process?: object }).process ?? {}, name),
    ),
    Object.getOwnPropertyDescriptor(Intl.DateTimeFormat.prototype, 'formatToParts'),
    ...[performance, crypto].map((one) => Object.getOwnPropertyDescriptors(Object.getPrototypeOf(one) as object)),
  ];
}

// The first call replaces some functions permanently.
withoutBatch('it', () => undefined);
const before = guardedProperties();
afterEach(() => expect(guardedProperties()).toEqual(before));

const isNode = 'process' in globalThis && typeof process.hrtime === 'function';
const NODE_ONLY: readonly (readonly [string, () => unknown])[] = [
  ['process.nextTick', () => process.nextTick(() => {})],
  ['process.hrtime', () => process.hrtime()],
  ['process.hrtime.bigint', () => process.hrtime.bigint()],
  ['process.uptime', () => process.uptime()],
];
const dayFormat = new Intl.DateTimeFormat('en', { timeZone: 'UTC' });

const IMPURE: readonly (readonly [string, () => unknown])[] = [
  ['Date.now', () => Date.now()],
  ['new Date()', () => new Date()],
  ['Date()', () => Date()],
  ['new Date()', () => new (class Later extends Date {})()],
  ['performance.now', () => performance.now()],
  ['Math.random', () => Math.random()],
  ['crypto.randomUUID', () => crypto.randomUUID()],
  ['crypto.getRandomValues', () => crypto.getRandomValues(new Uint8Array(1))],
  ['setTimeout', () => setTimeout(() => {}, 0)],
  ['setInterval', () => setInterval(() => {}, 1)],
  ['setImmediate', () => setImmediate(() => {})],
  ['queueMicrotask', () => queueMicrotask(() => {})],
  ['fetch', () => void fetch('http://localhost')],
  ['AbortSignal.timeout', () => AbortSignal.timeout(1)],
  ['format() of Intl.DateTimeFormat', () => new Intl.DateTimeFormat('en').format()],
  ['format() of Intl.DateTimeFormat', () => dayFormat.format()],
  ['formatToParts() of Intl.DateTimeFormat', () => dayFormat.formatToParts()],
  ['performance.timeOrigin', () => performance.timeOrigin],
  ...(isNode ? NODE_ONLY : []),
  ['a promise', async () => Promise.resolve(1)],
];

describe('a guarded function without a batch', () => {
  it.each(IMPURE)('throws if the function uses %s', (used, use) => {
    expect(() => withoutBatch('it', use)).toThrow(
      impureError(`it ${used === 'a promise' ? 'returned' : 'used'} ${used}`),
    );
  });

  it.each(IMPURE.slice(0, -1))('throws even if the function catches the error for %s', (used, use) => {
    const catching = () => {
      try {
        void use();
      } catch {
        return 0;
      }
      return 1;
    };
    expect(() => withoutBatch('it', catching)).toThrow(impureError(used));
    expect(() => withoutBatch('outer', () => ignoreErrors(() => withoutBatch('inner', catching)))).toThrow(
      impureError('inner used'),
    );
  });

  it('lets a library finish its call of the clock before it fails', () => {
    const days: string[] = [];
    expect(() => withoutBatch('it', () => days.push(dayFormat.format()))).toThrow(impureError('format()'));
    expect(days).toHaveLength(1);
  });

  it('allows dates from given values, and rethrows errors', () => {
    const times = withoutBatch('it', () => {
      const at = new Date(5);
      class Day extends Date {}
      expect(at.constructor).toBe(Date);
      expect(at instanceof Date && new Day(1) instanceof Date).toBe(true);
      return [at.getTime(), new Date('1970-01-02').getTime(), Date.UTC(1970, 0, 3), Date.parse('1970-01-04'), at];
    });
    expect(times).toEqual([5, 864e5, 2 * 864e5, 3 * 864e5, new Date(5)]);
    expect((times[4] as Date).constructor).toBe(Date);
    const error = new Error('my error');
    expect(() => withoutBatch('it', () => raise(error))).toThrow(error);
  });

  it('lets references to Date and Math.random that were saved inside it work normally afterwards', () => {
    const { now, random, later } = withoutBatch('it', () => ({ now: Date.now, random: Math.random, later: Date }));
    expect(now()).toBeGreaterThan(1e12);
    expect(random()).toBeLessThan(1);
    expect(new later().getTime()).toBeGreaterThan(1e12);
    expect(() => withoutBatch('it', () => now())).toThrow(impureError('Date.now'));
  });

  it('allows to format given dates, and to write to the console', () => {
    const formatted = withoutBatch('it', () => [
      dayFormat.format(0),
      dayFormat.format(new Date(0)),
      dayFormat.formatToParts(0)[0]!.value,
    ]);
    expect(formatted).toEqual(['1/1/1970', '1/1/1970', '1']);
    expect(dayFormat.format()).toBe(dayFormat.format(Date.now()));
    expect(dayFormat.format).toBe(dayFormat.format);
    expect(performance.timeOrigin).toBeGreaterThan(1e12);
    if (!isNode) return;
    const written: string[] = [];
    withoutBatch('it', () => process.stderr.write('', () => written.push('it')));
  });

  it('works with fake timers', () => {
    vi.useFakeTimers({ now: 7 });
    expect(withoutBatch('it', () => new Date(3).getTime())).toBe(3);
    expect(() => withoutBatch('it', () => Date.now())).toThrow(impureError('Date.now'));
    expect(Date.now()).toBe(7);
    vi.useRealTimers();
    const { random } = Math;
    const half = () => 0.5;
    expect(withoutBatch('it', () => (Math.random = half)())).toBe(0.5);
    expect(Math.random).toBe(half);
    Math.random = random;
  });

  it('restores the globals after nested calls and errors', async () => {
    interface Nest {
      readonly throws: boolean;
      readonly uses: boolean;
      readonly inner: readonly Nest[];
    }
    const nested = (depth: number): fc.Arbitrary<Nest> =>
      fc.record({
        throws: fc.boolean(),
        uses: fc.boolean(),
        inner: depth === 0 ? fc.constant([]) : fc.array(nested(depth - 1), { maxLength: 2 }),
      });
    const run = ({ throws, uses, inner }: Nest): void => {
      withoutBatch('it', () => {
        for (const one of inner) ignoreErrors(() => run(one));
        if (uses) ignoreErrors(() => Math.random());
        if (throws) throw new Error('my error');
      });
    };
    const isImpure = ({ uses, inner }: Nest): boolean => uses || inner.some(isImpure);
    await fc.assert(
      fc.property(nested(3), (one) => {
        const expected = isImpure(one) ? 'Math.random' : one.throws ? 'my error' : undefined;
        if (expected === undefined) run(one);
        else expect(() => run(one)).toThrow(expected);
        expect(guardedProperties()).toEqual(before);
      }),
      { numRuns: 50 },
    );
  });
});

describe('a guarded function with a batch', () => {
  it.each<readonly [string, () => unknown, unknown]>([
    ['Date.now', () => Date.now(), AT],
    ['new Date()', () => new Date().getTime(), AT],
    ['Date()', () => Date(), new Date(AT).toString()],
    ['a subclass of Date', () => new (class Later extends Date {})().getTime(), AT],
    ['a Date with several arguments', () => new Date(2000, 1, 2).getDate(), 2],
    ['performance', () => [performance.timeOrigin, performance.now()], [AT - 1, 1]],
    ['format', () => dayFormat.format(), '2/3/2001'],
    ['formatToParts', () => dayFormat.formatToParts().at(-1)!.value, '2001'],
    ['Math.random', () => Math.random(), 0.25],
  ])('gets the values of the batch from %s', (_, read, expected) => {
    expect(inBatch(read)).toEqual(expected);
  });

  it.runIf(isNode)('sees a process that has begun a millisecond ago, so that what it caches still expires', () => {
    expect(inBatch(() => [process.hrtime(), process.hrtime([1, 8e8]), process.hrtime.bigint()])).toEqual([
      [0, 1e6],
      [-2, 201e6],
      1_000_000n,
    ]);
    expect(inBatch(() => process.uptime())).toBe(0.001);
  });

  it.runIf('Temporal' in globalThis)("gets the batch's time from Temporal.Now", () => {
    const { Now } = Reflect.get(globalThis, 'Temporal') as unknown as {
      Now: Record<string, (zone?: string) => object>;
    };
    const methods = ['instant', 'zonedDateTimeISO', 'plainDateTimeISO', 'plainDateISO', 'plainTimeISO'];
    expect(inBatch(() => methods.map((method) => Now[method]!('Asia/Tokyo'))).map(String)).toEqual([
      '2001-02-03T04:05:06.789Z',
      '2001-02-03T13:05:06.789+09:00[Asia/Tokyo]',
      '2001-02-03T13:05:06.789',
      '2001-02-03',
      '13:05:06.789',
    ]);
    expect(inBatch(() => Now['zonedDateTimeISO']!())).toMatchObject({ timeZoneId: Now['timeZoneId']!() });
  });

  it('gets whole milliseconds, and 0 for an empty log', () => {
    expect([1.5, 0, -Infinity].map((at) => inBatch(() => Date.now(), at))).toEqual([1, 0, 0]);
  });

  it.each(IMPURE.filter(([used]) => /crypto|^set|queue|fetch|timeout|nextTick|promise/.test(used)))(
    'still throws for %s',
    (used, use) => expect(() => inBatch(use)).toThrow(impureError(used)),
  );

  it.runIf(isNode)('lets a stream schedule its next step before it fails, so that a logger goes on', async () => {
    const schedulers = [
      (step: () => void) => process.nextTick(step),
      (step: () => void) => setImmediate(step),
      (step: () => void) => queueMicrotask(step),
    ];
    const step = vi.fn();
    for (const schedule of schedulers) expect(() => inBatch(() => schedule(step))).toThrow(impureError('used'));
    await vi.waitFor(() => expect(step).toHaveBeenCalledTimes(3));
  });

  it("gets the batch's time under fake timers, which keep their own", () => {
    vi.useFakeTimers({ now: 7 });
    const times = [inBatch(() => [Date.now(), new Date().getTime()]), Date.now(), vi.isFakeTimers()];
    vi.useRealTimers();
    expect(times).toEqual([[AT, AT], 7, true]);
  });

  it.runIf(isNode)('covers a fake hrtime, and puts it back', () => {
    vi.useFakeTimers({ toFake: ['Date', 'hrtime'] });
    const fake = process.hrtime;
    const results = [inBatch(() => process.hrtime()[1]), process.hrtime === fake];
    vi.useRealTimers();
    expect(results).toEqual([1e6, true]);
  });

  it('leaves the real clock and randomness to memoir', () => {
    const start = Date.now();
    const [now, steady, elapsed] = inBatch(() => [platform.clock(), platform.steadyClock(), platform.elapsed()]);
    expect([now >= start, steady > 1.5e12, elapsed < 1e9]).toEqual([true, true, true]);
    expect(inBatch(() => platform.random())).not.toBe(0.25);
    expect(new Set(inBatch(() => Array.from({ length: 300 }, platform.lineage))).size).toBe(300);
  });

  it.runIf(isNode)('leaves the real clock and ticks to Node, also without stack traces', () => {
    const { Console } = process.getBuiltinModule('node:console');
    const stream = new (process.getBuiltinModule('node:stream').PassThrough)({ encoding: 'utf8' });
    const output = new Console(stream);
    const { stackTraceLimit } = Error;
    output.time('work');
    Error.stackTraceLimit = 0;
    try {
      inBatch(() => output.timeEnd('work'));
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
    expect(stream.read()).toMatch(/^work: [\d.]+m?s/);
  });
});

describe('a watched function', () => {
  function watch<A>(run: () => A): [A, string[]] {
    const used: string[] = [];
    return [guarded({ onUse: (global) => void used.push(global) }, run), used];
  }

  it('gets the real globals, which are reported', () => {
    expect(watch(() => [Date.now() > AT, crypto.randomUUID().length])).toEqual([
      [true, 36],
      ['Date.now', 'crypto.randomUUID'],
    ]);
  });

  it('is treated like its caller', () => {
    expect(inBatch(() => watch(() => Date.now()))).toEqual([AT, ['Date.now']]);
    expect(() => inBatch(() => ignoreErrors(() => watch(() => crypto.randomUUID())))).toThrow(impureError('crypto'));
  });

  it('reports each use once to every watch around it', () => {
    const [[[, inner], middle], outer] = watch(() => watch(() => [Math.random(), watch(() => Date.now())[1]] as const));
    expect({ inner, middle, outer }).toEqual({
      inner: ['Date.now'],
      middle: ['Math.random', 'Date.now'],
      outer: ['Math.random', 'Date.now'],
    });
  });

  it('is not blamed for a function that has a batch of its own', () => {
    const batch = { at: AT, random: () => 0 };
    expect(watch(() => guarded({ batch }, () => watch(() => Date.now())))).toEqual([[AT, ['Date.now']], []]);
  });

  it('is not blamed for a guarded function that it calls', () => {
    expect(watch(() => inBatch(() => Date.now()))).toEqual([AT, []]);
    expect(watch(() => ignoreErrors(() => inBatch(() => crypto.randomUUID())))).toEqual([undefined, []]);
  });
});

const orders = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const seen = table(t.strict({ id: t.string, at: t.number }), { primaryKey: 'id' });

/** A store with a projection that saves the result of `at` for each order. */
function storeWith(at: () => number, options: object = {}) {
  return createStore({
    tables: { orders },
    ...options,
    projections: [
      projection({
        name: 'seen',
        sources: { orders },
        tables: { seen },
        on: { changes: { orders: (tx, { after }) => void tx.seen.put({ id: after!.id, at: at() }) } },
      }),
    ],
  });
}

describe('a store with projections', () => {
  it('rolls back a transaction whose fold uses cryptographic randomness', () => {
    const store = storeWith(() => crypto.randomUUID().length);
    const insert = () => store.transact((tx) => tx.orders.insert({ id: 'o1' }));
    expect(insert).toThrow(expect.objectContaining({ code: 'ImpureFold', projection: 'seen', offset: 1 }) as Error);
    expect(insert).toThrow('a fold of seen used crypto.randomUUID');
    expect([store.head, store.now().orders.size]).toEqual([0, 0]);
  });

  it('allows transactions and subscribers to read the clock', () => {
    const store = storeWith(() => 1);
    const times: number[] = [];
    store.live((db) => db.seen.size).subscribe(() => times.push(Date.now()));
    store.transact((tx) => tx.orders.insert({ id: String(Date.now()) }));
    expect(times).toHaveLength(2);
  });

  it('repeats every nth fold, and rolls back if the results differ', () => {
    let calls = 0;
    const store = storeWith(() => (calls += 1), { checkPurity: { every: 2 } });
    store.transact((tx) => tx.orders.insert({ id: 'o1' }));
    const second = () => store.transact((tx) => tx.orders.insert({ id: 'o2' }));
    expect(second).toThrow(expect.objectContaining({ code: 'ImpureFold', table: 'seen', offset: 2 }) as Error);
    expect([store.head, store.now().seen.size]).toEqual([1, 1]);
    expect(() => store.check()).toThrow(expect.objectContaining({ reason: 'ProjectionDiffers' }) as Error);

    const pure = storeWith(() => 5, { checkPurity: { every: 1 }, batchChangesMax: 2 });
    pure.transact((tx) => tx.orders.insert({ id: 'o1' }));
    expect(pure.now().seen.get('o1')).toEqual({ id: 'o1', at: 5 });
    pure.check();
    expect(() => storeWith(() => 1, { checkPurity: { every: 0 } })).toThrow('checkPurity');
    expect(() => storeWith(() => 1, { checkPurity: null })).toThrow('checkPurity');
  });
});

describe('specificationOf', () => {
  it('throws if the decider uses the clock or random numbers', () => {
    type Fact = { type: 'At'; data: number };
    const at = (use: () => number, evolve: () => number = () => 0) =>
      specificationOf(
        decider({
          initialState: () => 0,
          evolve: (state: number, { data }: Fact) => state + data + evolve(),
          decide: (type: 'At'): Fact => ({ type, data: use() }),
        }),
      )([]).when('At');
    expect(() => at(() => Date.now()).then([])).toThrow(impureError('decide used Date.now'));
    const random = at(
      () => 1,
      () => Math.random(),
    );
    expect(() => random.thenState(0)).toThrow(impureError('evolve used Math.random'));
  });
});

/** A machine with one command that returns `answer(input)`. */
function machineWith(answer: (input: { ids: string[] }) => unknown, options: object = {}) {
  const command = commandOn({ orders });
  const fsm = createFsm({
    tables: { orders },
    ...options,
    commands: {
      put: command(t.strict({ ids: t.array(t.string) }), (tx, input) => {
        tx.orders.put({ id: input.ids[0] ?? '' });
        return answer(input) as string;
      }),
    },
  });
  const apply = (index: number) => fsm.apply({ index, term: 1, data: fsm.encode('put', { ids: ['a'] }, { at: 0 }) });
  return { fsm, apply };
}

describe('a state machine', () => {
  it('halts at an impure command without applying it', () => {
    const { fsm, apply } = machineWith(() => crypto.randomUUID());
    expect(() => apply(1)).toThrow(impureError('put, entry 1, used crypto.randomUUID'));
    expect([fsm.appliedIndex, fsm.store.head]).toEqual([0, 0]);
    expect(() => apply(2)).toThrow(impureError('entry 1'));
  });

  it('repeats every nth command, and halts if the results differ', () => {
    let calls = 0;
    const stateful = machineWith(() => (calls += 1), { checkPurity: { every: 3 } });
    expect([stateful.apply(1), stateful.apply(2)].map(({ status }) => status)).toEqual(['accepted', 'accepted']);
    expect(() => stateful.apply(3)).toThrow(impureError('gave two different results'));
    expect(stateful.fsm.appliedIndex).toBe(2);

    // Each run gets its own copy of the input.
    const mutating = machineWith(({ ids }) => ids.pop(), { checkPurity: { every: 1 } });
    expect(mutating.apply(1)).toMatchObject({ status: 'accepted', value: 'a' });
    const rejecting = machineWith(() => raise(new Error('no')), { checkPurity: { every: 1 } });
    expect(rejecting.apply(1)).toMatchObject({ status: 'rejected', message: 'no' });
  });
});

function ignoreErrors(act: () => unknown): void {
  try {
    act();
  } catch {
    // expected
  }
}

function raise(error: Error): never {
  throw error;
}

it('runs the timer of a refused function, since a library may rely on it', async () => {
  const { promise, resolve } = Promise.withResolvers<string>();
  expect(() => guarded({ name: 'a fold' }, () => void setTimeout(resolve, 0, 'fired'))).toThrow(/used setTimeout/);
  expect(await promise).toBe('fired');
});
