import { expect, it } from 'vitest';
import * as z from 'zod';

import { topN } from '../../../../src/entries/folds.js';
import { openStore, projection, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import type { Row, Store, Tx } from '../../../random/model/harness/store-types.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { IDS, open, type Release } from '../../../support/projections/changed-shapes.js';

it.each<[string, Release, readonly Release[]]>([
  ['removes an optional field', 'optionalField', ['optionalField', 'first']],
  ['ignores the stored rows', 'first', ['first', 'newFieldAndFewerRows']],
  ['follows one without the projection', 'first', ['optionalField', 'first', 'noProjection', 'newFieldAndFewerRows']],
])("a reader with a recorded past has the writer's rows after a release that %s", async (_, own, releases) => {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  let writer = await open(log, releases[0]!);
  await writer.transact((tx) => IDS.map((id) => tx.items.put({ id, n: id })));
  await using reader = await open(log, own, { readOnly: true });
  for (const release of releases.slice(1)) {
    await writer.saveSnapshot();
    await writer.close();
    writer = await open(log, release);
    await writer.transact((tx) => tx.items.put({ id: 0, n: writer.head }));
  }
  await using last = writer;
  await reader.waitFor(last.head);
  const rows = [...last.now().copy.scan()].map(({ id, n }) => ({ id, n }));
  expect([...reader.now().copy.scan()]).toEqual(rows);
});

it('a reader with a recorded past refuses a topN if it can read neither its rows nor those of its source', async () => {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  const events = { Added: z.object({ id: z.int() }) };
  const openVersion = async (version: 1 | 2, readOnly = false) => {
    const row = z.object({ id: z.int(), ...(version === 1 && { label: z.string() }) });
    const tables = { items: table(row, { primaryKey: 'id', indexes: { byId: ['id'] } }) };
    const Added = (tx: Tx, { data }: { data: Row }) => tx['items']!.put(version === 1 ? { ...data, label: 'a' } : data);
    const projections = [
      projection({ name: 'items', version, events, tables, on: { Added } } as never),
      topN({ name: 'top', of: tables, index: 'byId', n: 2 }),
    ];
    return (await openStore({
      events,
      projections,
      log,
      readOnly,
      projectionPast: 'recorded',
    } as never)) as unknown as Store;
  };
  await using first = await openVersion(1);
  await first.transact((tx) => tx.emit('Added', { id: 2 }, {}));
  await first.close();
  await using reader = await openVersion(1, true);
  await using writer = await openVersion(2);
  await writer.transact((tx) => tx.emit('Added', { id: 1 }, {}));
  await reader.waitFor(writer.head);
  expect(() => [...reader.now()['top']!.scan()]).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
  expect([...(await reader.asOf(1))['top']!.scan()]).toEqual([{ rank: 1, row: { id: 2, label: 'a' } }]);
});
