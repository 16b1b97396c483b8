import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { inferHistory } from '../../codecs/schema-history/add-release.js';
import type { Identity } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { decodeSnapshot, type SnapshotFile } from '../../log/format/snapshot-decoder.js';
import { projectionsIn } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { NameSearch } from '../../releases/schema-changes/name-search.js';
import { optionText, refuseNames, unaccountedNames } from '../../releases/schema-changes/stored-names.js';
import { NO_ROWS } from '../../snapshots/snapshot-loader.js';

/** A table, or a field of one, that a restore leaves out of the state. */
export interface DroppedPart {
  readonly table: string;
  readonly path?: string;
}

/** @throws `SchemaIncompatible` if a snapshot has rows or values that the machine does not define, convert or drop */
export function* refuseLostData(settings: EncodingParts['settings'], file: SnapshotFile): Generator<undefined> {
  const drop = settings.drop === 'all' ? [] : settings.drop;
  const mapping = SchemaMapping.of(file.schema, currentSchema({ ...settings, drop }));
  yield* refuseLostRows(mapping, file, drop);
  const names = unaccountedNames(mapping, { stored: inferHistory([file.schema]), derived: [] });
  const others = names.filter(({ kind, field }) => kind === 'events' || field !== '');
  const search = new NameSearch(others, mapping.current);
  yield* search.searchSnapshot(file);
  refuseNames(search.found, mapping);
}

/** Unlike the check of a release, this covers the tables of memoir and of projections. */
function* refuseLostRows(mapping: SchemaMapping, file: SnapshotFile, drop: readonly string[]): Generator<undefined> {
  const isUnknown = (name: string): boolean => !mapping.tableOf(name) && !mapping.isDropped('tables', name);
  const unknown = new Set(file.schema.tables.map(({ name }) => name).filter(isUnknown));
  if (unknown.size === 0) return;
  const lost: string[] = [];
  yield* decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), {
    ...NO_ROWS,
    wants: ({ table }) => unknown.has(table!),
    row: (_, { table }) => void (unknown.delete(table!) && lost.push(table!)),
  });
  if (lost.length === 0) return;
  const message =
    `the snapshot has rows in ${lost.join(', ')}, which this state machine does not define. Deploy code that ` +
    'defines them, or for a rename, give the former name in `aliases`. ' +
    `To delete the rows, pass ${optionText('drop', drop, lost)}`;
  throw new MemoirError('SchemaIncompatible', message, { reason: 'NameUnaccounted', table: lost[0]! });
}

/** Before the switch of the rules: warns of the tables and fields of a snapshot that a machine leaves out. */
export function warnOfDroppedData(
  settings: EncodingParts['settings'],
  written: StoreSchema,
  sequences: ReadonlyMap<string, number>,
): void {
  // A snapshot does not say which tables belong to projections, but most are named after their projection.
  const projections = projectionsIn(sequences);
  for (const part of droppedParts(settings, written).filter(({ table }) => !projections.includes(table))) {
    const what = part.path === undefined ? `the table ${part.table}` : `the field ${part.path} of ${part.table}`;
    const message = (): string =>
      `the restore drops ${what}, which this state machine does not define. If a newer release wrote the ` +
      'snapshot, the later snapshots of this node lack these data: upgrade it, and restore a snapshot of another ' +
      'node. openNode prevents this. If the data are no longer needed, list their names in `drop`';
    settings.warn('SnapshotPartDropped', part, message);
  }
}

function droppedParts(settings: EncodingParts['settings'], written: StoreSchema): readonly DroppedPart[] {
  const mapping = SchemaMapping.of(written, currentSchema(settings));
  return written.tables.flatMap((stored): DroppedPart[] => {
    const { name: table, version } = stored;
    // Skip the `streamsAsState` tables: if they are in use, the restore is refused instead.
    if (systemTable(stored)?.role.owner === 'streamsAsState') return [];
    if (mapping.isDropped('tables', table)) return [{ table }];
    const now = mapping.tableOf(table);
    // A migration step can move a field, and a projection can compute it again.
    if (now?.version !== version || now.isDerived === true) return [];
    return droppedFields(mapping.identityOf('tables', table)).map((path) => ({
      table,
      path,
    }));
  });
}

function droppedFields(parent: Identity | undefined): readonly string[] {
  return (parent?.fields ?? []).flatMap((field) => {
    if (field.dropped !== undefined) return [field.name];
    return droppedFields(field).map((path) => `${field.name}.${path}`);
  });
}
