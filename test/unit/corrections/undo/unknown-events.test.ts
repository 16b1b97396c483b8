import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import type { Store } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';

const tables = { accounts: rowsWith() };
const cases = [undefined, 's'].flatMap((stream) => [true, false].map((isInMemory) => ({ stream, isInMemory })));

describe.each(cases)('an event of an unknown type in the stream $stream, in memory: $isInMemory', (given) => {
  const older = { tables, ...(!given.isInMemory && { keep: { batches: 1 }, retain: 'all' }) };
  const pay = (store: Store) =>
    store.transact((tx) => [
      tx['accounts']!.put({ id: 'b' }),
      tx.emit('Paid', {}, given.stream === undefined ? {} : { stream: given.stream }),
    ]);

  async function folder() {
    const { run } = releaseFolder(!given.isInMemory);
    await run(older, put('accounts', { id: 'a' }));
    await run(
      { ...older, events: { Paid: z.object({}) } },
      pay,
      put('accounts', { id: 'c' }),
      put('accounts', { id: 'd' }),
    );
    return run;
  }

  it.each([{}, { compensate() {} }])('keeps its batch from being undone, with the options %o', async (options) => {
    const run = await folder();
    const refusal = { code: 'SchemaIncompatible', reason: 'ReleaseTooOld', event: 'Paid' };
    await expect(run(older, (store) => store.undo(2, options))).rejects.toMatchObject(refusal);
  });

  it('allows the undo once its type is dropped', async () => {
    const run = await folder();
    const rows = await run({ ...older, drop: ['Paid'] }, (store) => store.undo(2), rowsOf('accounts'));
    expect(rows.map(({ id }) => id)).toEqual(['a', 'c', 'd']);
  });
});
