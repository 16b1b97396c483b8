import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Identity } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { projectionsIn } from '../../txn/metadata/reserved-sequences.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';

/** Warns of the tables and fields of a snapshot that a machine does not define, and so leaves out of its state. */
export function warnOfDroppedData(
  settings: EncodingParts['settings'],
  written: StoreSchema,
  sequences: ReadonlyMap<string, number>,
): void {
  const mapping = SchemaMapping.of(written, currentSchema(settings));
  const warn = (what: string, fields: { readonly table: string; readonly path?: string }): void => {
    const message = (): string =>
      `the restore drops ${what}, which this state machine does not define. If a newer release wrote the ` +
      'snapshot, the later snapshots of this node lack these data: upgrade it, and restore a snapshot of another ' +
      "node. openNode prevents this. If the data are no longer needed, pass drop: 'all'";
    settings.warn('SnapshotPartDropped', fields, message);
  };
  // A snapshot does not say which tables belong to projections, but most have the name of theirs.
  const projections = projectionsIn([...sequences.keys()]);
  for (const stored of written.tables) {
    const { name: table, version } = stored;
    // The restore is refused if the tables of streams are in use.
    if (projections.includes(table) || systemTable(stored)?.role.owner === 'streamsAsState') continue;
    if (mapping.isDropped('tables', table)) warn(`the table ${table}`, { table });
    const now = mapping.tableOf(table);
    // A migration step can move a field, and a projection can compute it again.
    if (now?.version !== version || now.isDerived === true) continue;
    for (const path of droppedFields(mapping.identityOf('tables', table)))
      warn(`the field ${path} of ${table}`, { table, path });
  }
}

function droppedFields(parent: Identity | undefined): readonly string[] {
  return (parent?.fields ?? []).flatMap((field) =>
    field.dropped === undefined ? droppedFields(field).map((path) => `${field.name}.${path}`) : [field.name],
  );
}
