import type { Row } from '../../codecs/definitions/index-definition.js';
import { definitionOf } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { migratingReaders } from '../../codecs/evolution/schema-readers.js';
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { json } from '../../codecs/json/json-codec.js';
import { tableNamespace } from '../../codecs/schema/store-schema.js';
import { ignoreRejection, isThenable } from '../../platform/promises.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { StoreWriter } from '../../store/store-writer.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';

/**
 * The rows that the store kept for a table that it did not know, converted to its definition.
 *
 * @throws `SchemaIncompatible`
 */
export function storedRows({ metadata }: EncodingParts, name: string, table: Table): readonly Row[] {
  const { unknown } = metadata.capture();
  const rows = unknown.rowsOf(name);
  if (rows === undefined) return [];
  const schema = unknown.schemas().find((one) => one.name === name)!;
  const today = currentSchema({ definitions: new Map([[name, definitionOf(name, table)]]) });
  const { tables } = migratingReaders(json, { tables: [schema], events: undefined }, today, 'the stored table');
  const { write } = json.coder(schema.row, tableNamespace(name));
  return rows.map((row) => {
    const to = new ByteWriter();
    write(row, to);
    return tables[0]!.read(new ByteReader(to.since(0))) as Row;
  });
}

/** Inserts them into the table, which now has a definition, as a batch of its own. */
export function insertStoredRows(parts: EncodingParts, writer: StoreWriter, name: string, rows: readonly Row[]): void {
  for (const metadata of parts.allMetadata) metadata.forgetUnknown(name);
  if (rows.length === 0) return;
  const appended = writer.commit(() =>
    parts.transactions.append((tx) => {
      tx.constraintChecks = 'none';
      for (const row of rows) tx.writer(name).insert(row);
      return tx.engine.changes(changeOf);
    }, {}),
  );
  // If the log refuses the batch, it refuses all later ones, too, and says so to their callers.
  if (isThenable(appended)) ignoreRejection(appended);
}
