import * as t from 'io-ts';
import { expect, it, vi } from 'vitest';

import { table } from '../../../../src/entries/index.js';
import { kinds, type Site } from './kinds.js';
import type { Store } from './store-types.js';

const tables = { notes: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

it('a replica follows a writer that commits more than it keeps while the replica is restored', async () => {
  const deployment = await kinds.replica({ options: () => ({ tables, keep: { batches: 3 } }) } as unknown as Site);
  const [writer, replica] = deployment.stores as [Store, Store];
  const bytes = await deployment.snapshot();
  const snapshot = writer.snapshot.bind(writer);
  // Background work, such as expiry, can commit at this moment.
  vi.spyOn(writer, 'snapshot').mockImplementation(() => {
    const taken = snapshot();
    for (let id = 0; id < 20; id++) void deployment.transact((tx) => tx['notes']!.put({ id }), {});
    return taken;
  });
  await deployment.restore(bytes);
  await expect.poll(() => replica.head).toBe(20);
  await deployment.close();
});
