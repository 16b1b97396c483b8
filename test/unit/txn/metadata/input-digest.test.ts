import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

describe('a repeated transaction id', () => {
  const open = () => {
    let n = 0;
    const store = createStore({ tables, idWindow: 3, keep: { batches: 2 }, clock: () => n * 120_000 });
    const put = (id: string, input?: unknown) =>
      store.transact((tx) => tx.items.put({ id: `${++n}` }), { id, ...(input !== undefined && { input }) });
    return { store, put };
  };

  it.each<[unknown, unknown]>([
    [
      ['open', { a: 1, b: [true] }],
      ['open', { b: [true], a: 1, c: undefined }],
    ],
    ['x', 'x'],
    [new Date(5), new Date(5)],
    [undefined, 'x'],
    ['x', undefined],
  ])('with the input %j, then %j, returns the first batch', (first, second) => {
    const { store, put } = open();
    put('a', first);
    expect(put('a', second)).toMatchObject({ repeated: true, offset: 1 });
    expect(store.head).toBe(1);
  });

  it.each<[unknown, unknown]>([
    [
      ['open', 1],
      ['open', 2],
    ],
    [
      ['open', 1],
      ['close', 1],
    ],
    [null, 0],
    [{ a: 1 }, { a: 1, b: null }],
  ])('with the input %j, then %j, is refused', (first, second) => {
    const { store, put } = open();
    put('a', first);
    expect(errorOf(() => put('a', second))).toMatchObject({
      code: 'IdReused',
      reason: 'IdReused',
      id: 'a',
      offset: 1,
      isRetryable: false,
    });
    expect([store.head, store.now().items.size]).toEqual([1, 1]);
  });

  it('has its input compared only while the log has its batch, and is reusable after idWindow', () => {
    const { put } = open();
    put('a', 1);
    put('b');
    put('c');
    expect(put('a', 2)).toMatchObject({ repeated: true, changes: [] });
    put('d');
    expect(put('a', 2)).toMatchObject({ offset: 5 });
  });

  it('is refused by transactAsync, too', async () => {
    const { store, put } = open();
    put('a', 1);
    const again = (input: number) => store.transactAsync(() => expect.unreachable(), { id: 'a', input });
    await expect(again(2)).rejects.toMatchObject({ reason: 'IdReused' });
    expect(await again(1)).toMatchObject({ repeated: true });
    expect(await store.transactAsync((tx) => tx.items.put({ id: 'x' }), { id: 'b', input: 7 })).toMatchObject({
      meta: { inputDigest: expect.stringMatching(/^[0-9a-f]{4}$/) },
    });
    expect(errorOf(() => put('b', 8)).reason).toBe('IdReused');
  });

  it('is compared after the log has been opened again', async () => {
    const medium = new MemoryMedium();
    const first = await openStore({ tables, log: medium.plan() });
    await first.transact((tx) => tx.items.put({ id: 'x' }), { id: 'a', input: 1, meta: { actor: 'ada' } });
    await first.close();
    await using second = await openStore({ tables, log: medium.plan() });
    await expect(second.transact(() => 1, { id: 'a', input: 2 })).rejects.toMatchObject({ reason: 'IdReused' });
    expect(await second.transact(() => 1, { id: 'a', input: 1 })).toMatchObject({ meta: { actor: 'ada' } });
  });

  it('needs an input of plain data', () => {
    const { put } = open();
    expect(errorOf(() => put('a', { f: () => 1 }))).toMatchObject({ code: 'OptionInvalid' });
  });
});
