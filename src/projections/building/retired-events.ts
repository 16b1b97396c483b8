// A new fold skips the events of a retired or dropped type. So it replaces rows that have folded them only for a new
// `version`. It also lacks retired fields, which many folds never use: there, only other rows need a new `version`.

import { retiredFieldsFoldedBy, retiredFoldedBy } from '../../codecs/schema-history/carried-note.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import type { AnyChange } from '../../log/batch.js';
import { storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { DependencyRecord, type DependencySources } from './dependency-record.js';

/** Call before a projection is folded again, or before a verification may do that. @throws `SchemaIncompatible` */
export function checkRefold(projection: ProjectionDefinition, store: DependencySources, sequences: Sequences): void {
  const { releases } = store;
  if (releases === undefined || storedVersion(sequences, projection.name) !== projection.version) return;
  // Older logs do not list what was folded. But if a projection's dependencies are the same, it has lost no fold.
  const isListed = releases.found.newest?.writer?.folds !== undefined;
  if (!isListed && new DependencyRecord(projection, store).changeSince(sequences) === undefined) return;
  refuseRetiredFolds(projection, releases);
}

/** Call with the changes of a rebuild, before they are committed. @throws `SchemaIncompatible` */
export function checkRefoldedRows(
  group: readonly ProjectionDefinition[],
  changes: readonly AnyChange[],
  store: DependencySources,
  sequences: Sequences,
): void {
  for (const definition of group) {
    const { name: projection, tables } = definition;
    const reason = retiredFieldsReason(definition, store, sequences);
    if (reason === undefined || !changes.some(({ table }) => tables.has(table))) continue;
    const message = `a rebuild would change the rows of the projection ${projection}, and ${reason}`;
    throw new MemoirError('SchemaIncompatible', message, { reason: 'EventsRetired', projection });
  }
}

/** Why a rebuild must not change the rows of a projection, with advice; undefined if it may. */
export function retiredFieldsReason(
  definition: ProjectionDefinition,
  { releases }: DependencySources,
  sequences: Sequences,
): string | undefined {
  const { name, version, from, keepRows } = definition;
  if (releases === undefined || from !== 'log' || storedVersion(sequences, name) !== version) return undefined;
  const fields = retiredFieldsFoldedBy(releases, definition);
  if (fields.length === 0) return undefined;
  const advice = keepRows ? 'To fold retired fields, define them again' : 'To keep the rows, give it `keepRows: true`';
  return (
    `they can depend on the retired values of ${fields.join(', ')}. ${advice}. To rebuild it without these ` +
    'values, raise its `version`'
  );
}

/** @throws `SchemaIncompatible` if this version of the projection has folded a retired or dropped event type */
export function refuseRetiredFolds(definition: ProjectionDefinition, releases: Releases): void {
  const types = definition.from === 'log' ? retiredFoldedBy(releases, definition) : [];
  if (types.length === 0) return;
  const { name: projection, keepRows } = definition;
  const advice = keepRows ? 'To fold retired events, define them again' : 'To keep the rows, give it `keepRows: true`';
  const message =
    `the rows of the projection ${projection} can depend on the events of ${types.join(', ')}, which are ` +
    `retired or dropped, so a rebuild would leave them out. ${advice}. To rebuild it without them, raise its ` +
    '`version`';
  throw new MemoirError('SchemaIncompatible', message, { reason: 'EventsRetired', projection, event: types[0]! });
}
