import { expect, it } from 'vitest';

import { fileLog } from '../../../../src/entries/log-file.js';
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
