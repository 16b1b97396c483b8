import { openStore, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { counted, events, keyed, totalsOf, unseeded, users } from '../../../support/stores/payment-pipelines.js';

it('a read-only store shows no rows of its own plain scan', async () => {
  const dir = testFolder();
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push((error as MemoirError).message);
  const options = { tables: { users }, events, onError };
  await using writer = await openStore({ ...options, projections: [totalsOf(keyed)], log: fileLog({ dir }) });
  const { definition, subscriptions } = counted(unseeded);
  const reader = await openStore({ ...options, projections: [definition], log: fileLog({ dir }), readOnly: true });
  for (const sum of [3, 4, 5]) await writer.transact((tx) => tx.emit('Paid', { user: 'ada', sum }));
  await reader.waitFor(writer.head);
  expect(reader.now().totals.get('ada')?.sum).toBe(12);
  expect(errors).toContainEqual(expect.stringContaining('keeps state outside its tables'));
  await reader.close();
  expect(subscriptions.open).toBe(0);
});
