/**
 * Writes to a few rows while a slow consumer receives the changes. The consumer starts at a random offset, and its
 * promise settles at random times. From what it receives it maintains a copy of the rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, table, type Change, type Policy } from '../../../../../src/entries/index.js';

const items = table(t.strict({ id: t.string, n: t.Int }), { primaryKey: 'id' });
const tables = { items };
type Changes = readonly Change<typeof tables>[];
interface Item {
  readonly offset: number;
  readonly first?: number;
  readonly marker?: string;
  readonly changes?: Changes;
}

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ key: fc.constantFrom('a', 'b', 'c'), isDelete: fc.boolean() }) },
  { weight: 2, arbitrary: fc.constant('settle' as const) },
);
const policy = fc.constantFrom<Policy>({ buffer: 1000 }, { buffer: 2 }, 'latest', 'coalesceByKey', 'drop');

/** Checks that items are in order, and that only the policy `latest` skips offsets without a marker. */
function checkItems(received: readonly Item[], from: number, head: number, kind: Policy, ended: boolean): void {
  let next = from;
  for (const { offset, first = offset } of received) {
    if (kind === 'latest') expect(first).toBeGreaterThanOrEqual(next);
    else expect(first).toBe(next);
    next = offset + 1;
  }
  if (!ended) expect(next).toBe(head + 1);
}

it('a consumer receives every batch or a marker for it, and is never called while it is busy', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.nat(8), policy, async (steps, start, kind) => {
      const errors: unknown[] = [];
      const store = createStore({ tables, onError: (error) => errors.push(error) });
      let n = 0;
      const write = (key: string, isDelete: boolean) =>
        store.transact((tx) =>
          isDelete && tx.items.has(key) ? tx.items.delete(key) : tx.items.put({ id: key, n: n++ }),
        );
      for (let i = 0; i < 8; i++) write('a', false);
      const from = start + 1;
      const copy = new Map<string, object>();
      for (const row of store.asOf(start).items.scan()) copy.set(row.id, row);
      const received: Item[] = [];
      const pending: { settle: (() => void) | undefined } = { settle: undefined };
      const consumer = store.consume(
        (item: Item) => {
          expect(pending.settle).toBeUndefined();
          received.push(item);
          for (const { key, after } of item.changes ?? []) {
            if (after === undefined) copy.delete(key);
            else copy.set(key, after);
          }
          return new Promise<void>((resolve) => (pending.settle = resolve));
        },
        { from, policy: kind },
      );
      const settlePending = async () => {
        const { settle } = pending;
        pending.settle = undefined;
        settle?.();
        for (let i = 0; i < 5; i++) await Promise.resolve();
      };
      for (const one of steps) {
        if (one === 'settle') await settlePending();
        else write(one.key, one.isDelete);
      }
      while (pending.settle !== undefined) await settlePending();
      const ended = consumer.closed;
      checkItems(received, from, store.head, kind, ended);
      expect(ended).toBe(errors.length > 0);
      if (ended) {
        expect(errors).toMatchObject([{ code: 'ConsumerTooSlow', offset: received.at(-1)!.offset + 1, limit: 2 }]);
        expect(errors[0]).toBeInstanceOf(MemoirError);
      } else if (kind === 'coalesceByKey' || typeof kind === 'object') {
        const rows = [...store.now().items.scan()].map((row) => [row.id, row] as const);
        expect(copy).toEqual(new Map(rows));
      }
      if (kind === 'latest') expect(received.at(-1)?.offset ?? store.head).toBe(store.head);
    }),
  );
});
