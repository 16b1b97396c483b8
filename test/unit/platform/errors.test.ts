import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { createStore, MemoirError, table, type ErrorCode } from '../../../src/entries/index.js';
import { withCallerId, type ErrorFields } from '../../../src/platform/errors.js';

const tables = { notes: table(z.object({ id: z.string(), n: z.number() }), { primaryKey: 'id' }) };

describe('isRetryable', () => {
  it.each<[ErrorCode, ErrorFields, boolean]>([
    ['Aborted', {}, true],
    ['Conflict', {}, true],
    ['Conflict', { reason: 'MergeConflict' }, false],
    ['HistoryFull', { reason: 'OutcomesFull' }, true],
    ['HistoryFull', { reason: 'PastTooLarge' }, false],
    ['LogRefused', { reason: 'NoLeader' }, true],
    ['LogRefused', { reason: 'NodeHalted' }, false],
    ['OutcomeUnknown', { id: 'generated' }, false],
    ['OutcomeUnknown', { reason: 'ClaimExpired' }, false],
    ['RowNotFound', {}, false],
    ['Warning', { reason: 'NodeStale' }, false],
  ])('of %s with %o is %s', (code, fields, isRetryable) => {
    expect(new MemoirError(code, 'failed', fields).isRetryable).toBe(isRetryable);
  });

  it('is false for an expectation, which the same call would repeat', () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.notes.insert({ id: 'a', n: 0 }));
    const stale = expect.objectContaining({ code: 'Conflict', isRetryable: false });
    expect(() => store.transact(() => 1, { expect: 0 })).toThrow(stale);
    expect(() => store.transact(() => 1, { expect: { query: (db) => db.notes.get('a'), since: 0 } })).toThrow(stale);
  });

  it('is true for a transactAsync that has run out of attempts', async () => {
    const store = createStore({ tables });
    const commit = Promise.withResolvers<void>();
    const increment = () =>
      store.transactAsync(
        async (tx) => {
          const n = tx.notes.get('a')?.n ?? 0;
          await commit.promise;
          tx.notes.put({ id: 'a', n: n + 1 });
        },
        { retry: { times: 0 } },
      );
    const both = Promise.allSettled([increment(), increment()]);
    commit.resolve();
    expect(await both).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'Conflict', isRetryable: true } }]);
    await increment();
    expect(store.now().notes.get('a')?.n).toBe(2);
  });

  it("of an error that calls share depends on each caller's id", () => {
    const cause = new Error('no answer');
    const shared = new MemoirError('OutcomeUnknown', 'unknown', { cause, offset: 3 });
    expect(withCallerId(shared, 'a')).toMatchObject({ id: 'a', isRetryable: true, cause, offset: 3 });
    expect([shared.isRetryable, withCallerId(shared, undefined).isRetryable]).toEqual([false, false]);
  });
});
