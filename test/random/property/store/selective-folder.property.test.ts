import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as fc from 'fast-check';
import { it } from 'vitest';

import { fileLog } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { runs } from '../../../support/setup/runs.js';
import { compareStreams, compareTimelines, histories, openHistory } from '../../../support/stores/selective-reads.js';

/** Changes a letter in the `meta` of a batch of the first release. Only its checksum can reveal that. */
function damage(dir: string, choice: number): void {
  const path = join(
    dir,
    readdirSync(dir)
      .sort()
      .find((name) => name.endsWith('.avro') && !name.includes('snapshot'))!,
  );
  const bytes = readFileSync(path);
  const places = [...bytes.toString('latin1').matchAll(/step":\d/g)];
  bytes[places[choice % places.length]!.index]! ^= 1;
  writeFileSync(path, bytes);
}

it('readers that select get the same from a folder as readers of whole batches, and notice damage', () =>
  fc.assert(
    fc.property(histories, fc.nat(), async (history, choice) => {
      const dir = testFolder();
      await using store = await openHistory(fileLog({ dir, fsync: 'never' }), history);
      await compareStreams(store, history);
      await compareTimelines(store);
      damage(dir, choice);
      await compareStreams(store, history, 'Damaged');
    }),
    { numRuns: runs(8), endOnFailure: true },
  ));
