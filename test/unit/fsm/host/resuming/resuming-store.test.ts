import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openStore, table, type CheckableStore } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { resumingStore } from '../../../../../src/fsm/host/resuming/resuming-store.js';
import { StoreSwitch, type Generation } from '../../../../../src/fsm/host/resuming/store-switch.js';
import { eventually } from '../../../../support/async/eventually.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';

const tables = { tasks: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

it('continues streams that were reading old batches from a folder when it was opened again', async () => {
  const dir = testFolder();
  const errors: unknown[] = [];
  const open = async () => {
    const retiring = new AbortController();
    const store = await openStore({
      tables,
      log: fileLog({ dir }),
      keep: { batches: 2 },
      retain: 'all',
      environment: 'test',
      onError: (error) => errors.push(error),
    });
    return { store, retiring, generation: { store, retired: retiring.signal } as unknown as Generation };
  };
  const first = await open();
  await Promise.all(Array.from({ length: 30 }, (_, id) => first.store.transact((tx) => tx.tasks.insert({ id }))));
  await eventually(() => expect(first.store.stats().log.batches).toBe(2));
  const stores = new StoreSwitch(first.generation);
  const store = resumingStore(stores, {}) as unknown as CheckableStore<typeof tables>;

  const seen = { changes: [] as unknown[], named: [] as unknown[], consume: [] as unknown[], follow: [] as unknown[] };
  const follower = store.follow({ from: 1 });
  seen.follow.push((await follower.next()).value.offset);
  const unacked: (() => void)[] = [];
  store.changes({ name: 'copy', from: 1, maxUnacked: 3 }).subscribe(({ offset, ack }) => {
    seen.named.push(offset);
    if (offset <= 3) unacked.push(ack);
    else ack();
  });
  await eventually(() => expect(unacked).toHaveLength(3));
  store.changes({ from: 1 }).subscribe(({ offset }) => seen.changes.push(offset));
  store.consume(({ offset }) => Promise.resolve(seen.consume.push(offset)), { from: 1, policy: { buffer: 5 } });

  first.retiring.abort();
  const closing = first.store.close();
  for (const ack of unacked) ack();
  await closing;
  const second = await open();
  stores.replace(second.generation);
  await second.store.transact((tx) => tx.tasks.insert({ id: 30 }));
  for await (const { offset } of follower) if (seen.follow.push(offset) === 31) break;

  const all = Array.from({ length: 31 }, (_, i) => i + 1);
  await eventually(() => expect(seen).toEqual({ changes: all, named: all, consume: all, follow: all }));
  await second.store.close();
  expect(errors).toEqual([]);
});
