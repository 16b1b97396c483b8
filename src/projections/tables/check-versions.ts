import { assert } from '../../platform/assert.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { ChunkedArray } from '../indexes/chunked-array.js';

interface VersionedRows {
  readonly rows: ChunkedArray<Row>;
  readonly retainedVersions: number;
  versionsOf(slot: number): readonly (readonly [version: number, row: Row | undefined])[];
}

/** Throws if the old versions of a table's rows are out of order, or differ from its counts. */
export function checkVersions(table: VersionedRows, deletedCount: number): void {
  let [kept, deleted] = [0, 0];
  for (const [slot, row] of table.rows.entries()) {
    const versions = table.versionsOf(slot);
    for (let i = 1; i < versions.length; i++)
      assert(versions[i - 1]![0] < versions[i]![0], 'the versions of a row are in order');
    kept += versions.length - 1;
    if (row === undefined && versions.length > 1) deleted++;
  }
  assert(kept === table.retainedVersions, 'every old row version belongs to a slot');
  assert(deleted === deletedCount, 'every deleted row that has a slot has old versions');
}
