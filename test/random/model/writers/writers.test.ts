/** Three processes write to one log through slow connections. Every answer must fit one order of all calls. */
import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { MemoirError, openStore, table, type Transaction } from '../../../../src/entries/index.js';
import { linearizable, type Operation, type SequentialModel } from '../../../../src/entries/testing.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { seedCount } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';

const FIRST_SEED = Number(process.env['MEMOIR_SEED'] ?? 1);
const COUNT = Number(process.env['MEMOIR_SEEDS'] ?? seedCount({ usual: 12, few: 4 }));
const SEEDS = Array.from({ length: COUNT }, (_, i) => FIRST_SEED + i);
const KINDS = ['get', 'put', 'delete', 'insert', 'update'] as const;
const tables = { cells: table(t.strict({ key: t.string, value: t.number }), { primaryKey: 'key' }) };

interface Input {
  readonly kind: (typeof KINDS)[number];
  readonly key: string;
  readonly value: number;
}

/** The value before the call, 0 if there was no row, or `refused`. */
type Output = number | 'refused';

const model: SequentialModel<number, Input, Output> = {
  initial: 0,
  about: ({ key }) => key,
  step(before, { kind, value }) {
    if ((kind === 'insert' && before !== 0) || (kind === 'update' && before === 0)) return [before, 'refused'];
    return [{ get: before, delete: 0, put: value, insert: value, update: value }[kind], before];
  },
};

function apply({ cells }: Pick<Transaction<typeof tables>, 'cells'>, { kind, key, value }: Input): number {
  const before = cells.get(key)?.value ?? 0;
  if (kind === 'delete') cells.delete(key);
  else if (kind === 'update') cells.update(key, { value });
  else if (kind !== 'get') cells[kind]({ key, value });
  return before;
}

function refused(error: unknown): Output {
  if (error instanceof MemoirError && ['RowNotFound', 'UniqueViolation'].includes(error.code)) return 'refused';
  throw error;
}

async function runProgram(random: TestRandom, isLinearizable: boolean) {
  const medium = new BlockMedium();
  const faults = { random: () => random.next(), lostAnswers: 0.05, delayMs: 8, staleRanges: isLinearizable ? 0 : 0.3 };
  const stores = [];
  for (let i = 0; i < 3; i++) {
    const log = sharedLog(() => Promise.resolve(medium.open(faults)), { name: 'model', writers: 'many' });
    stores.push(await openStore({ tables, log, retain: 'all' }));
  }
  const history: Operation<Input, Output>[] = [];
  let time = 0;
  const clients = stores.map(async (store) => {
    const calls: Promise<unknown>[] = [];
    /** The numbers of the calls of `transact`, in the order of their last runs. */
    const runs = new Set<number>();
    for (let n = 0; n < 60; n++) {
      const input = { kind: random.pick(KINDS), key: random.pick(['a', 'b']), value: random.between(1, 3) };
      const called = time++;
      const body = (tx: Transaction<typeof tables>): number => {
        runs.delete(n);
        runs.add(n);
        return apply(tx, input);
      };
      const isAsync = random.next() < 0.25;
      const call = isAsync
        ? store.transactAsync((tx) => apply(tx, input), { retry: { times: 99 } })
        : store.transact(body);
      const answered = call.then(({ result }) => result, refused);
      calls.push(answered.then((output) => history.push({ input, output, called, returned: time++ })));
      await (n % 4 === 3 ? Promise.all(calls) : platform.wait(random.between(0, 20)));
    }
    await Promise.all(calls);
    return [...runs];
  });
  const orders = await Promise.all(clients);
  await Promise.all(stores.map((store) => store.close()));
  return { history, orders };
}

it.each(SEEDS)('many writers are linearizable, and each keeps the order of its calls (seed %i)', async (seed) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const running = runProgram(new TestRandom(seed), seed % 2 === 0);
  const state = { isRunning: true };
  void Promise.allSettled([running]).then(() => (state.isRunning = false));
  while (state.isRunning) await vi.advanceTimersByTimeAsync(100);
  const { history, orders } = await running;
  expect(linearizable(history, model)).toBe(undefined);
  for (const order of orders) expect(order).toEqual(order.toSorted((a, b) => a - b));
});
