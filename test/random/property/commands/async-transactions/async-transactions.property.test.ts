/**
 * Runs random async and synchronous transactions concurrently, with random pauses between their statements. A statement
 * reads or writes a key, a range, an index, a unique key or an event stream. The results of all statements, and the
 * times of the calls, are checked for linearizability against a model that is a plain object.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import {
  createStore,
  MemoirError,
  openStore,
  table,
  type AsyncTransaction,
  type DurableStore,
} from '../../../../../src/entries/index.js';
import { linearizable, type Operation } from '../../../../../src/entries/testing.js';
import { ReadCheck } from '../../../../../src/commands/async-transactions/read-check.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';
import { runs } from '../../../../support/setup/runs.js';

const items = table(t.strict({ id: t.string, n: t.Int, code: t.Int }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], byCode: { on: ['code'], unique: true } },
});
const tables = { items };
const events = { Added: t.strict({ n: t.Int }) };
type Tx = AsyncTransaction<typeof tables, typeof events>;

interface Item {
  readonly id: string;
  readonly n: number;
  readonly code: number;
}

/** All rows by id, and the events of each stream. */
interface Model {
  readonly rows: Readonly<Record<string, Item>>;
  readonly streams: Readonly<Record<string, readonly number[]>>;
}

type Statement =
  | { readonly kind: 'get' | 'delete' | 'add'; readonly id: string }
  | { readonly kind: 'insert' | 'put'; readonly row: Item }
  | { readonly kind: 'range'; readonly from: number; readonly limit: number; readonly reverse: boolean }
  | { readonly kind: 'find'; readonly code: number }
  | { readonly kind: 'deleteRange'; readonly from: number }
  | { readonly kind: 'size' }
  | { readonly kind: 'emit' | 'read'; readonly stream: string };

const id = fc.constantFrom('a', 'b', 'c', 'd');
const small = fc.nat(3);
const row = fc.record({ id, n: small, code: small });
const stream = fc.constantFrom('s', 't');
const statement: fc.Arbitrary<Statement> = fc.oneof(
  fc.record({ kind: fc.constantFrom('get' as const, 'delete' as const, 'add' as const), id }),
  fc.record({ kind: fc.constantFrom('insert' as const, 'put' as const), row }),
  fc.record({
    kind: fc.constant('range' as const),
    from: small,
    limit: fc.integer({ min: 1, max: 3 }),
    reverse: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('find' as const), code: small }),
  fc.record({ kind: fc.constant('deleteRange' as const), from: fc.integer({ min: 2, max: 3 }) }),
  fc.constant({ kind: 'size' as const }),
  fc.record({ kind: fc.constantFrom('emit' as const, 'read' as const), stream }),
);

/** Returns the result of a statement, or the code of its error. */
function runStatement(tx: Tx, one: Statement): unknown {
  try {
    switch (one.kind) {
      case 'get':
        return tx.items.get(one.id);
      case 'delete':
        return tx.items.delete(one.id);
      case 'add':
        return tx.items.update(one.id, (before) => ({ ...before, n: before.n + 1 }));
      case 'insert':
        return tx.items.insert(one.row);
      case 'put':
        return tx.items.put(one.row);
      case 'range':
        return [...tx.items.scan('byN', { gte: [one.from], limit: one.limit, reverse: one.reverse })];
      case 'find':
        return tx.items.find('byCode', one.code);
      case 'deleteRange':
        return tx.items.deleteRange('byN', { gte: [one.from] });
      case 'size':
        return tx.items.size;
      case 'emit':
        return tx.emit('Added', { n: 1 }, { stream: one.stream }).position;
      case 'read':
        return Array.from(tx.stream(one.stream).read(), ({ data }) => data.n);
    }
  } catch (error) {
    if (error instanceof MemoirError) return error.code;
    throw error;
  }
}

function applyToModel(model: Model, one: Statement): readonly [Model, unknown] {
  const { rows, streams } = model;
  const all = Object.values(rows);
  const without = (isDeleted: (row: Item) => boolean): Model => ({
    streams,
    rows: Object.fromEntries(all.filter((each) => !isDeleted(each)).map((each) => [each.id, each])),
  });
  const store = (added: Item): readonly [Model, unknown] =>
    all.some((each) => each.code === added.code && each.id !== added.id)
      ? [model, 'UniqueViolation']
      : [{ streams, rows: { ...rows, [added.id]: added } }, added];
  switch (one.kind) {
    case 'get':
      return [model, rows[one.id]];
    case 'delete':
      return [without((each) => each.id === one.id), one.id in rows];
    case 'add':
      return one.id in rows ? store({ ...rows[one.id]!, n: rows[one.id]!.n + 1 }) : [model, 'RowNotFound'];
    case 'insert':
      return one.row.id in rows ? [model, 'UniqueViolation'] : store(one.row);
    case 'put':
      return store(one.row);
    case 'range': {
      const found = all.filter(({ n }) => n >= one.from).sort((a, b) => a.n - b.n || (a.id < b.id ? -1 : 1));
      return [model, (one.reverse ? found.toReversed() : found).slice(0, one.limit)];
    }
    case 'find':
      return [model, all.find(({ code }) => code === one.code)];
    case 'deleteRange':
      return [without(({ n }) => n >= one.from), all.filter(({ n }) => n >= one.from).length];
    case 'size':
      return [model, all.length];
    case 'emit':
    case 'read': {
      const present = streams[one.stream] ?? [];
      if (one.kind === 'read') return [model, present];
      return [{ rows, streams: { ...streams, [one.stream]: [...present, 1] } }, present.length + 1];
    }
  }
}

const serial = {
  initial: { rows: {}, streams: {} } as Model,
  step: (model: Model, statements: readonly Statement[]): readonly [Model, readonly unknown[]] => {
    let state = model;
    const results = statements.map((one) => {
      const [next, result] = applyToModel(state, one);
      state = next;
      return result;
    });
    return [state, results];
  },
};

const transaction = fc.record({
  statements: fc.array(fc.record({ statement, pause: fc.nat(3) }), { minLength: 1, maxLength: 5 }),
  isAsync: fc.boolean(),
  start: fc.nat(8),
});

/** Awaits that many resolved promises, so that other transactions can run. */
async function pause(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await Promise.resolve();
}

/** @param endOnFailure true to look for no smaller case if one fails */
async function checkLinearizability(isDurable: boolean, numRuns: number, endOnFailure = false): Promise<void> {
  await fc.assert(
    fc.property(fc.array(transaction, { minLength: 2, maxLength: 7, size: 'max' }), async (transactions) => {
      // A store in memory returns its results synchronously, but they can be awaited, too.
      const store = isDurable
        ? await openStore({ tables, events, log: new MemoryMedium().plan() })
        : (createStore({ tables, events }) as unknown as DurableStore<typeof tables, typeof events>);
      let clock = 0;
      const history = transactions.map(async ({ statements, isAsync, start }) => {
        await pause(start);
        const input = statements.map((each) => each.statement);
        const called = ++clock;
        const { result: output } = isAsync
          ? await store.transactAsync(
              async (tx) => {
                const results: unknown[] = [];
                for (const each of statements) {
                  results.push(runStatement(tx, each.statement));
                  await pause(each.pause);
                }
                return results;
              },
              { retry: { times: 1000, firstMs: 0 } },
            )
          : await store.transact((tx) => input.map((each) => runStatement(tx, each)));
        return { called, returned: ++clock, input, output } satisfies Operation<
          readonly Statement[],
          readonly unknown[]
        >;
      });
      const done = await Promise.all(history);
      store.check();
      expect(linearizable(done, serial)).toBeUndefined();
      expect(store.holders()).toEqual([]);
      await store.close();
    }),
    { numRuns, endOnFailure },
  );
}

describe('concurrent transactions', () => {
  it('are linearizable in memory', () => checkLinearizability(false, runs(400)));

  it('are linearizable on a durable log', () => checkLinearizability(true, runs(150)));

  it('are not linearizable without the check of their reads', async () => {
    const unchecked = vi.spyOn(ReadCheck.prototype, 'isDone', 'get').mockReturnValue(true);
    try {
      await expect(checkLinearizability(false, 1000, true)).rejects.toThrow('Property failed');
    } finally {
      unchecked.mockRestore();
    }
  });
});
