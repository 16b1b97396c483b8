import type { Row } from '../../codecs/definitions/index-definition.js';
import { definitionOf } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { checkReadable } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { tableConverter } from '../../codecs/evolution/schema-readers.js';
import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { NO_WRITE_RULES } from '../../txn/writes/write-context.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { emptyHistory } from '../../codecs/schema-history/schema-history.js';

/** The rows that a store has preserved for a table while it was undefined. */
export interface StoredRows {
  /** The table name under which the rows were preserved; undefined if there are none. */
  readonly keptAs: string | undefined;
  /** The rows, converted to the table's new definition. */
  readonly rows: readonly Row[];
}

/** @throws `SchemaIncompatible` */
export function storedRows({ metadata, settings, engine }: EncodingParts, name: string, table: Table): StoredRows {
  const { unknown } = metadata.capture();
  if (unknown.isEmpty || engine.tables.has(name)) return { keptAs: undefined, rows: [] };
  const definitions = new Map([...definitionsOf(engine), [name, definitionOf(name, table)]]);
  const current = currentSchema({ ...settings, definitions });
  const record = settings.releases?.of(current);
  const keptAs = unknown.nameWithId(record === undefined ? [name] : rootIdentityOf(name, 'tables', record)!.ids);
  if (keptAs === undefined) return { keptAs, rows: [] };
  const { schema, ids } = unknown.schemaOf(keptAs);
  // The history of the store applies; only the ids are the table's own.
  const own = { history: emptyHistory(), ids: { [`tables.${keptAs}`]: ids }, release: -1 };
  const mapping = SchemaMapping.of({ tables: [schema], events: undefined, record: record && own }, current);
  checkReadable(mapping, 'the stored table');
  const convert = tableConverter(mapping, schema, mapping.tableOf(keptAs)!) ?? ((row: Row): Row => row);
  return { keptAs, rows: unknown.rowsOf(keptAs)!.map(convert) };
}

/** Inserts the stored rows into the table, which now has a definition, as a batch of its own. */
export function insertStoredRows(
  parts: EncodingParts,
  writer: StoreWriter,
  name: string,
  { keptAs, rows }: StoredRows,
): void {
  if (keptAs !== undefined) for (const metadata of parts.allMetadata) metadata.forgetUnknown(keptAs);
  if (rows.length === 0) return;
  const appended = writer.commit(() =>
    parts.transactions.append((tx) => {
      tx.constraintChecks = 'none';
      tx.rules = NO_WRITE_RULES;
      const table = tx.engine.tables.get(name)!;
      for (const row of rows) {
        tx.writer(name).insert(row);
        keepUnknownFields(row, table.rowByKey(table.keyOf(row))!);
      }
      return tx.engine.changes(changeOf);
    }, {}),
  );
  // Ignore a rejection: a log that refuses this batch also refuses all later ones, whose callers get the error.
  if (isThenable(appended)) ignoreRejection(appended);
}
