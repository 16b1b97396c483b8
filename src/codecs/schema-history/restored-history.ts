import type { RowSchema, StoreSchema } from '../schema/store-schema.js';
import type { RecordedRelease } from './add-release.js';
import { definitionDigest } from './digests.js';
import { allIdentities, precedes, type SchemaHistory, type SchemaRecord } from './schema-history.js';

/** A snapshot that is about to replace the data of a log. */
export interface Restoring {
  /** The log's history, including the release that performs the restore. */
  readonly ofLog: RecordedRelease;
  /** The history of the snapshot, which is inferred if it has no `record`. */
  readonly stored: SchemaHistory;
  readonly record: SchemaRecord | undefined;
  /** The snapshot's history, including the release that performs the restore. */
  readonly own: RecordedRelease;
}

/** True if the renames and drops that the log has recorded apply to the snapshot. */
export function logHistoryApplies(restoring: Restoring): boolean {
  const { ofLog, stored, record, own } = restoring;
  const isOwnSnapshot = own.firstWithSchema < stored.releases.length;
  if (isOwnSnapshot && !onlyAdds(restoring)) return false;
  if (record !== undefined) return precedes(stored, ofLog.history);
  // A snapshot without a history can come from any release, even one whose log files were deleted.
  const { releases } = ofLog.history;
  const hasRenames = releases.length > 1 && allIdentities(ofLog.history).some(({ ids }) => ids.length > 1);
  return hasRenames || releases.some(({ schema }) => schema === stored.releases[0]!.schema);
}

/** True if a snapshot has no history, and only tables and event types that a release defines in the same way. */
export function isWrittenBy(own: StoreSchema, snapshot: StoreSchema): boolean {
  const textsOf = ({ tables, events = [] }: StoreSchema): readonly string[] =>
    [...tables, ...events].map((one: RowSchema) => `${one.name} ${definitionDigest(one)}`);
  const defined = new Set(textsOf(own));
  return snapshot.record === undefined && textsOf(snapshot).every((text) => defined.has(text));
}

/**
 * True if the log's history extends the snapshot's without later drops. Otherwise it must not apply, because a release
 * that restores its own snapshot expects the dropped data back.
 */
function onlyAdds({ ofLog, stored, record, own }: Restoring): boolean {
  const { releases } = ofLog.history;
  return (
    releases.length > stored.releases.length &&
    (record?.history.releases ?? []).every(({ options }, i) => options === releases[i]!.options) &&
    allIdentities(ofLog.history).every(({ dropped = -1 }) => dropped <= ofLog.release) &&
    JSON.stringify(ofLog.ids) === JSON.stringify(own.ids)
  );
}
