import * as t from 'io-ts';
import { createStore, readAt, readSnapshot, table } from 'memoir';
import { pipeline, put, type DurablePipelineInput, type RowWrite } from 'memoir/folds';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { events, payments, paymentStore, tables, totalsOf, users } from '../../../support/stores/payment-pipelines.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

type Input = DurablePipelineInput<typeof tables, { users: typeof users }, typeof events>;
type Payment = { user: string; sum: number };
type Operator = (input: Input) => rx.OperatorFunction<Payment, Payment>;

const durableOf = (pipe: (input: Input) => rx.Observable<RowWrite>) =>
  pipeline({ name: 'totals', sources: { users }, events, tables, durable: true, pipe });

const through = (operator: Operator) =>
  durableOf((input) =>
    payments(input).pipe(
      operator(input),
      rx.map((payment) => put(input.saved.totals, payment)),
    ),
  );

const per = ({ user }: Payment) => user;
const add = (total: Payment, { user, sum }: Payment) => ({ user, sum: total.sum + sum });
const ZERO = { user: '', sum: 0 };
const totals: Operator = ({ durable }) => durable.scan('total', add, ZERO, { per });

type Store = ReturnType<typeof paymentStore>['store'];
const statesOf = (store: Store) => [...(store.now() as never as { totalsState: { scan(): [] } }).totalsState.scan()];
const snapshotOf = async (store: Pick<Store, 'snapshot'>) => readSnapshot(await store.snapshot().toBytes());

/** Pays in one store, and continues from its snapshot with another pipeline. */
async function restarted(first: Operator, second: Operator, ...sums: readonly number[]) {
  const old = paymentStore({ projections: [through(first)] });
  for (const sum of sums) old.pay('ada', sum);
  const next = paymentStore({ projections: [through(second)] });
  await next.store.restore(await snapshotOf(old.store));
  return next;
}

describe('the state of durable operators', () => {
  it('is a table that changes with the batch, and has a past', async () => {
    const { store, pay, errors } = paymentStore({ projections: [through(totals)] });
    pay('ada', 1, 2);
    pay('ada', 4);
    expect(statesOf(store)).toEqual([
      { operator: 'total', key: '"ada"', state: { value: { user: 'ada', sum: 7 }, index: 3 } },
    ]);
    expect(store.batch(2).changes.map((change) => change.table)).toEqual(['totalsState', 'totals']);
    expect(await readAt(store, 1, (db) => db.totals.get('ada')?.sum)).toBe(3);
    expect(errors).toEqual([]);
  });

  it('does not exist without the option', () => {
    const { store, pay } = paymentStore({
      projections: [totalsOf((input) => payments(input).pipe(totals(input as never)) as never)],
    });
    expect('totalsState' in store.now()).toBe(false);
    expect(errorOf(() => pay('ada', 1)).message).toContain('durable: must be true');
  });

  it('belongs to a name, so operators can be reordered', async () => {
    const count: Operator = ({ durable }) =>
      durable.step('count', (n: number | undefined, value) => ({ state: (n ?? 0) + 1, emit: [value] }));
    const { store, pay } = await restarted(
      (input) => rx.pipe(count(input), totals(input)),
      (input) => rx.pipe(totals(input), count(input)),
      10,
    );
    pay('ada', 5);
    expect(statesOf(store)).toMatchObject([{ state: 2 }, { state: { value: { sum: 15 } } }]);
  });

  it('is the same for a branch that a release adds', async () => {
    const branched: Operator = (input) => (values) => {
      const all = values.pipe(totals(input));
      return rx.merge(all.pipe(rx.ignoreElements()), all);
    };
    const { store, pay } = await restarted(totals, branched, 10);
    pay('ada', 5, 1);
    expect(store.now().totals.get('ada')?.sum).toBe(16);
  });

  it('is deleted by a step, and not written if it is unchanged', () => {
    const highest: Operator = ({ durable }) =>
      durable.step('highest', (n: number | undefined, { sum }) => ({
        state: sum < 0 ? undefined : Math.max(n ?? 0, sum),
      }));
    const { store, pay } = paymentStore({ projections: [through(highest)] });
    const kinds = [5, 3, -1, -1].map((sum) => store.batch(pay('ada', sum)).changes.map(({ kind }) => kind));
    expect(kinds).toEqual([['insert'], [], ['delete'], []]);
  });

  it('is a copy, so an accumulator can change it and its seed', () => {
    const seed = { sums: [] as number[] };
    const collect: Operator = ({ durable }) =>
      rx.pipe(
        durable.scan('sums', (all, { sum }: Payment) => (all.sums.push(sum), all), seed, { per }),
        rx.map(({ sums }) => ({ user: sums.join(), sum: 0 })),
      );
    const { store, pay } = paymentStore({ projections: [through(collect)] });
    pay('ada', 1);
    pay('bob', 2);
    pay('ada', 3);
    expect([...store.now().totals.scan()].map(per)).toEqual(['1', '1,3', '2']);
  });

  it('has its properties in the same order with and without a restart', async () => {
    const names: Operator = ({ durable }) =>
      rx.pipe(
        durable.scan('seen', (seen, { sum }: Payment) => ({ ...seen, [`n${sum}`]: true }), {}),
        rx.map((seen) => ({ user: Object.keys(seen).join(), sum: 0 })),
      );
    const running = paymentStore({ projections: [through(names)] });
    for (const sum of [2, 1, 3]) running.pay('ada', sum);
    const { store, pay } = await restarted(names, names, 2, 1);
    pay('ada', 3);
    expect([...store.now().totals.scan()]).toEqual([...running.store.now().totals.scan()]);
  });

  it('continues from the snapshot of a background pipeline', async () => {
    const { store, pay } = paymentStore();
    const definition = through(totals);
    const first = await store.project(definition);
    await first.waitFor(pay('ada', 3));
    const snapshot = await snapshotOf(first);
    first.close();
    pay('ada', 4);
    const second = await store.project(definition, { snapshot });
    expect(second.now().totals.get('ada')?.sum).toBe(7);
  });

  it('is searched by an erasure once the first batches are deleted', async () => {
    const { store, pay } = paymentStore({ projections: [through(totals)], keep: { batches: 5 } });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    pay('Lovelace', 1);
    for (let i = 0; i < 50; i++) pay('bob', 1);
    const eraseIn = [{ place: 'projection:totals', by: ['user', 'key'] }];
    const receipt = await eraseAsAdvised(store, { table: 'users', key: 'u1' }, { texts: ['Lovelace'], eraseIn });
    expect(receipt.searched).toEqual(['totals']);
    expect(JSON.stringify(statesOf(store))).not.toContain('Lovelace');
    pay('bob', 1);
    expect(store.now().totals.get('bob')?.sum).toBe(51);
  });
});

describe('durable.distinctUntilChanged', () => {
  /** The positions of the values that it emits, when each arrives in a batch of its own. */
  function emitted(values: readonly unknown[], options = {}) {
    const distinct = durableOf((input) =>
      payments(input).pipe(
        rx.map(({ sum }) => values[sum]),
        input.durable.distinctUntilChanged('value', options),
        rx.map(() => put(input.saved.totals, { user: 'ada', sum: (input.saved.totals.get('ada')?.sum ?? 0) + 1 })),
      ),
    );
    const { store, pay } = paymentStore({ projections: [distinct] });
    return [...values.keys()].filter((i) => store.batch(pay('ada', i)).changes.length > 0);
  }

  it('takes undefined and null as values', () => {
    expect(emitted([undefined, undefined, null, null, 0, -0, undefined])).toEqual([0, 2, 4, 6]);
  });

  it('compares objects by structure', () => {
    const value = () => ({ b: new Date(1), a: [1n], c: undefined });
    expect(emitted([value(), value(), { ...value(), c: 1 }])).toEqual([0, 2]);
  });

  it('gives `equals` both values with their properties in the same order', () => {
    const equals = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);
    const value = { b: 1, a: 2 };
    expect(emitted([value, value], { equals })).toEqual([0]);
  });
});

describe('a durable operator is refused', () => {
  const call =
    (kind: string, ...args: readonly unknown[]): Operator =>
    ({ durable }) =>
      Reflect.get(durable, kind)(...args);
  const REFUSED: Readonly<Record<string, readonly [Operator, string]>> = {
    'inside mergeMap': [(input) => rx.pipe(rx.groupBy(per), rx.mergeMap(totals(input))), 'as inside mergeMap'],
    'with the name of another': [(input) => rx.pipe(totals(input), totals(input)), 'two operators have this name'],
    'without a name': [call('scan', add, ZERO), 'must be its name'],
    'with a function in place of options': [
      call('distinctUntilChanged', 'a', per),
      'the options must be { per, equals }',
    ],
    'with an unknown option': [call('pairwise', 'a', { key: per }), 'durable.a.key: unknown option'],
    'with only one key of two': [call('withLatestFrom', 'a', rx.EMPTY, { per }), 'both per and otherPer'],
    'with a step that returns only the state': [call('step', 'a', () => ({ n: 1 })), 'must return { state, emit'],
    'with a Set as its state': [
      call('scan', 'a', (all: Set<unknown>) => all, new Set()),
      'the state of the durable operator "a"',
    ],
    'with a Map as its key': [call('pairwise', 'a', { per: () => new Map() }), 'the key of the durable operator "a"'],
  };

  it.each(Object.entries(REFUSED))('%s, even if the pipeline catches errors', (_, [operator, message]) => {
    const caught: Operator = (input) =>
      rx.pipe(
        operator(input),
        rx.catchError(() => rx.EMPTY),
      );
    const { store, pay } = paymentStore({ projections: [through(caught)] });
    const error = errorOf(() => pay('ada', 1));
    expect([error.code, store.head]).toEqual(['ProjectionFailed', 0]);
    expect(error.message).toContain(message);
  });

  it('if a table has the name of its table', () => {
    const own = { aState: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
    const options = { name: 'a', events, durable: true, pipe: () => rx.EMPTY } as const;
    expect(errorOf(() => pipeline({ ...options, tables: own })).path).toBe('tables.aState');
    const projections = [pipeline({ ...options, tables })];
    expect(() => createStore({ tables: own, events, projections })).toThrow('already a table "aState"');
  });
});
