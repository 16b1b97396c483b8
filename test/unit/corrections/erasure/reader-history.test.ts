import { expect, it, onTestFinished } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { tables } from '../../../support/sharing/counters.js';

it('readers have the same history of a row as the process that has erased a field', async () => {
  const medium = new BlockMedium();
  const options = { tables, log: sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'log' }) };
  const writer = await openStore({ ...options, retain: 'all' });
  const readers = [await openStore({ ...options, retain: 'all' }), await openStore({ ...options, readOnly: true })];
  for (const counter of ['ada lovelace', 'ada byron'])
    await writer.transact((tx) => tx.additions.put({ id: 'a', counter, value: 1 }));
  await writer.erase({ table: 'additions', key: 'a' }, { fields: { counter: 'gone' } });
  readers.push(await openStore({ ...options, readOnly: true }));
  for (const store of [writer, ...readers]) onTestFinished(() => store.close());

  const history = [...(await writer.history('additions', 'a'))];
  expect(history.at(-1)?.offset).toBe(writer.head);
  for (const reader of readers) {
    await reader.waitFor(writer.head);
    expect([...(await reader.history('additions', 'a'))]).toEqual(history);
  }
});
