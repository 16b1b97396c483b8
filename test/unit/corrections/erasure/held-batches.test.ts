// A follower with `hold` on a read-only store, which the writer does not know of.
import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';

const tables = { people: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) };

/** Holds eight batches, of which the first two have the address of Ada, in a reader that keeps only two. */
async function holdBatches({ isCompacted }: { readonly isCompacted: boolean }) {
  const dir = testFolder();
  const log = () => fileLog({ dir, segmentBytes: 1, host: { disk: fastDisk } });
  const writer = await openStore({ tables, log: log() });
  onTestFinished(() => writer.close());
  await writer.transact((tx) => tx.people.put({ id: 'ada', email: 'ada@example.org' }));
  const reader = await openStore({ tables, log: log(), readOnly: true, keep: { batches: 2 } });
  onTestFinished(() => reader.close());
  const follower = reader.follow({ from: 1, hold: true, erasures: 'handled' });
  await writer.transact((tx) => tx.people.put({ id: 'ada', email: 'ada@example.com' }));
  if (isCompacted) writer.compact(3);
  for (let i = 0; i < 6; i++) {
    await writer.transact((tx) => tx.people.put({ id: `p${i}`, email: '' }));
    await reader.waitFor(writer.head);
    await writer.saveSnapshot();
  }
  const erase = async (): Promise<void> => {
    const { offset } = await writer.erase({ table: 'people', key: 'ada' }, { fields: { email: 'erased' } });
    await reader.waitFor(offset);
  };
  return { reader, follower, erase };
}

const firstBatch = (email: string) => ({ value: { offset: 1, changes: [{ after: { email } }] } });

it('a reader holds batches that the writer has deleted', async () => {
  const { follower } = await holdBatches({ isCompacted: true });
  expect(await follower.next()).toMatchObject(firstBatch('ada@example.org'));
});

it('a reader holds batches through an erasure, without the erased values', async () => {
  const { reader, follower, erase } = await holdBatches({ isCompacted: false });
  await erase();
  expect(reader.stats().log.batches).toBe(reader.head);
  expect(await follower.next()).toMatchObject(firstBatch('erased'));
});

it('an erasure drops the held batches that the writer has deleted, since they may have the values', async () => {
  const { follower, erase } = await holdBatches({ isCompacted: true });
  await erase();
  await expect(follower.next()).rejects.toMatchObject({ code: 'OffsetCompacted', requested: 1, floor: 3 });
});
