import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

const tables = { notes: table(t.strict({ id: t.Int }), { primaryKey: 'id' }) };

it('keeps sequences and transaction ids that fill more than a block of 64 KiB', async () => {
  const names = Array.from({ length: 800 }, (_, i) => String(i).padStart(100, 'x'));
  const store = createStore({ tables });
  for (const name of names) store.transact((tx) => tx.notes.put({ id: tx.nextId(name) }), { id: name });
  const restored = createStore({ tables });
  await restored.restore(await store.snapshot().toBytes());
  for (const id of names) restored.transact(() => expect.unreachable(), { id });
  restored.transact((tx) => expect(names.map((name) => tx.nextId(name))).toEqual(names.map(() => 2)));
});
