// Random pipelines of durable operators, compared with the same pipeline of plain operators in one subscription.
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { event, openStore, table } from 'memoir';
import { pipeline, put, type DurableOperators } from 'memoir/folds';
import * as rx from 'rxjs';
import { expect, it } from 'vitest';

import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';
import { runs } from '../../../support/setup/runs.js';

const Value = t.strict({ user: t.string, n: t.number });
type Value = t.TypeOf<typeof Value>;
type Values = rx.Observable<Value>;

const USERS = ['ada', 'bob', 'eve'];
const UNLUCKY = 13;
const users = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const events = { Counted: event(Value, { personal: { table: 'users', key: 'user', fields: { n: 0 } } }) };
const outputs = table(t.strict({ i: t.number, branch: t.number, user: t.string, n: t.number }), { primaryKey: 'i' });

const perKey = <A, B>(per: ((value: A) => unknown) | undefined, operator: rx.OperatorFunction<A, B>) =>
  per === undefined
    ? operator
    : rx.pipe(
        rx.groupBy(per),
        rx.mergeMap((group) => group.pipe(operator)),
      );

const PLAIN: DurableOperators = {
  scan: (_, accumulator, seed, { per } = {}) => perKey(per, rx.scan(accumulator, seed)),
  pairwise: (_, { per } = {}) => perKey(per, rx.pairwise()),
  distinctUntilChanged: (_, { per, equals } = {}) => perKey(per, rx.distinctUntilChanged(equals)),
  withLatestFrom: (_, other, keys) =>
    keys === undefined
      ? rx.withLatestFrom(other)
      : rx.pipe(
          rx.withLatestFrom(other.pipe(rx.scan((all, one) => new Map(all).set(keys.otherPer(one), one), new Map()))),
          rx.filter(([value, all]) => all.has(keys.per(value))),
          rx.map(([value, all]) => [value, all.get(keys.per(value))]),
        ),
  step: (_, next, { per } = {}) =>
    perKey(
      per,
      rx.pipe(
        rx.scan(({ state }, value) => next(state, value), { state: undefined } as ReturnType<typeof next>),
        rx.mergeMap(({ emit = [] }) => emit),
      ),
    ),
};

interface Operands {
  readonly operators: DurableOperators;
  readonly name: string;
  readonly first: Values;
  readonly second: Values;
  readonly options: { readonly per?: (value: Value) => unknown };
}

const START = { user: 'bob', n: 5 };
const byUser = ({ user }: Value) => user;
const combine = (a: Value, b: Value) => ({ user: b.user, n: (3 * a.n + b.n) % 7 });
const combined = rx.map(([a, b]: [Value, Value]) => combine(a, b));

const KINDS = {
  filter: ({ first }) => first.pipe(rx.filter(({ n }) => n % 2 === 0)),
  twice: ({ first }) => first.pipe(rx.mergeMap((value) => [value, { ...value, n: value.n + 1 }])),
  merge: ({ first, second }) => rx.merge(first, second),
  scan: ({ first, operators, name, options }) => first.pipe(operators.scan(name, combine, START, options)),
  /** Depends on the index, and on the order of the keys in its state. */
  recent: ({ first, operators, name, options }) =>
    first.pipe(
      operators.scan(
        name,
        (seen: Record<string, number>, { user, n }, index) =>
          Object.fromEntries([...Object.entries(seen), [user, n + index] as const].slice(-2)),
        {},
        options,
      ),
      rx.map((seen) => ({ user: Object.keys(seen)[0]!, n: Object.values(seen).at(-1)! % 7 })),
    ),
  pairwise: ({ first, operators, name, options }) => first.pipe(operators.pairwise(name, options), combined),
  startedPairwise: ({ first, operators, name, options }) =>
    first.pipe(rx.startWith(START), operators.pairwise(name, options), combined),
  distinct: ({ first, operators, name, options }) =>
    first.pipe(operators.distinctUntilChanged<Value>(name, { ...options, equals: (a, b) => a.n >> 1 === b.n >> 1 })),
  latest: ({ first, second, operators, name, options: { per } }) =>
    first.pipe(operators.withLatestFrom(name, second, per && { per, otherPer: byUser }), combined),
  startedLatest: ({ first, second, operators, name }) =>
    first.pipe(operators.withLatestFrom(name, second.pipe(rx.startWith(START))), combined),
  /** Emits every second value with the one before it, and then deletes the state. */
  step: ({ first, operators, name, options }) =>
    first.pipe(
      rx.startWith(START),
      operators.step(
        name,
        (held: Value | undefined, value) => (held ? { state: undefined, emit: [held, value] } : { state: value }),
        options,
      ),
    ),
} satisfies Record<string, (operands: Operands) => Values>;

const nodes = fc.array(
  fc.record({
    kind: fc.constantFrom(...(Object.keys(KINDS) as (keyof typeof KINDS)[])),
    inputs: fc.tuple(fc.nat(2), fc.nat(5)),
    isKeyed: fc.boolean(),
  }),
  { minLength: 1, maxLength: 5 },
);
type Nodes = typeof nodes extends fc.Arbitrary<infer A> ? A : never;

/** Each node reads earlier ones, and the last three are the output, so most have several subscribers. */
function connect(graph: Nodes, input: Values, operators: DurableOperators) {
  const all = [input];
  for (const [i, { kind, inputs, isKeyed }] of graph.entries()) {
    const [first, second] = inputs.map((back) => all.at(-1 - (back % all.length))!) as [Values, Values];
    all.push(KINDS[kind]({ operators, name: `node ${i}`, first, second, options: isKeyed ? { per: byUser } : {} }));
  }
  return rx.merge(...all.slice(-3).map((values, branch) => values.pipe(rx.map((value) => ({ ...value, branch })))));
}

function expected(graph: Nodes, history: readonly Value[]) {
  const input = new rx.Subject<Value>();
  const rows: unknown[] = [];
  connect(graph, input, PLAIN).subscribe((value) => rows.push({ ...value, i: rows.length }));
  for (const value of history) input.next(value);
  return rows;
}

const define = (graph: Nodes, version: number) =>
  pipeline({
    name: 'random',
    version,
    events,
    tables: { outputs },
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      rx.merge(
        connect(graph, all.pipe(rx.map(({ data }) => data)), durable).pipe(
          rx.map((value) => put(saved.outputs, { ...value, i: saved.outputs.size })),
        ),
        // Fails after the other branches have changed their states.
        all.pipe(rx.mergeMap(({ data }) => (data.n === UNLUCKY ? rx.throwError(() => new Error('unlucky')) : []))),
      ),
  });

const ACTIONS = ['commit', 'commit', 'commit', 'fail', 'dry run', 'restart', 'snapshot', 'rebuild', 'erase'] as const;
const values = fc.array(fc.record({ user: fc.constantFrom(...USERS), n: fc.nat(6) }), { minLength: 1, maxLength: 3 });
const steps = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), values), { minLength: 15, maxLength: 25 });

it('durable operators emit what plain ones do, whatever happens to the store', async () => {
  const property = fc.property(nodes, steps, async (graph, script) => {
    const folder = new SimulatedFolder();
    const errors: unknown[] = [];
    let version = 1;
    let history: Value[] = [];
    const open = () =>
      openStore({
        tables: { users },
        events,
        projections: [define(graph, version)],
        log: folder.log,
        onError: (error) => void errors.push(error),
      });
    let store = await open();
    await store.transact((tx) => USERS.map((id) => tx.users.insert({ id, n: 1 })));
    for (const [action, batch] of script) {
      const emit = (list: readonly Value[]) => (tx: { emit(type: 'Counted', data: Value): unknown }) =>
        list.forEach((value) => tx.emit('Counted', value));
      const { user } = batch[0]!;
      if (action === 'commit') {
        await store.transact(emit(batch));
        history.push(...batch);
      } else if (action === 'fail') {
        await expect(store.transact(emit([...batch, { user, n: UNLUCKY }]))).rejects.toThrow('unlucky');
      } else if (action === 'dry run') {
        store.with(emit(batch));
      } else if (action === 'erase') {
        await store.erase({ table: 'users', key: user }, { fields: { n: 0 } });
        history = history.map((value) => (value.user === user ? { user, n: 0 } : value));
      } else {
        if (action === 'snapshot') await store.saveSnapshot();
        if (action === 'rebuild') version++;
        await store.close();
        store = await open();
      }
      expect([...store.now().outputs.scan()]).toEqual(expected(graph, history));
    }
    store.check();
    await store.close();
    expect(errors).toEqual([]);
  });
  await fc.assert(property, { numRuns: runs(200) });
});
