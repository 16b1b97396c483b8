import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import { toKey } from '../../codecs/keys/key.js';
import { encodeKey } from '../../codecs/keys/key-encoding.js';
import type { TableReader } from '../../codecs/evolution/schema-readers.js';
import { MemoirError, show } from '../../platform/errors.js';
import { kindOf, tupleOf, type AnyChange } from '../batch.js';

type Row = Readonly<Record<string, unknown>>;

/** A decoded change, with its rows migrated to the current schema. */
export interface DecodedChange {
  readonly reading: TableReader;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** The net change of one current key. */
interface NetChange {
  readonly table: string;
  readonly key: unknown;
  readonly before: Row | undefined;
  after: Row | undefined;
}

/**
 * Recomputes the changes of a batch when migration may have changed primary keys: one change per current key, in the
 * order of each row's last write. A row whose key changed within the batch is deleted under the old key and inserted
 * under the new one. If it replaces a row that was deleted, the result is an update.
 *
 * @throws `SchemaIncompatible` if two rows have the same current key
 */
export function rekeyChanges(changes: readonly DecodedChange[], offset: number): AnyChange[] {
  const byKey = new Map<string, NetChange>();
  for (const { reading, before } of changes) {
    if (before === undefined) continue;
    const { id, table, key } = locate(reading, before);
    if (byKey.has(id)) throw duplicateKeyError(table, key, offset);
    byKey.set(id, { table, key, before, after: undefined });
  }
  for (const { reading, before, after } of changes) {
    const { id, table, key } = locate(reading, (after ?? before)!);
    const net = byKey.get(id);
    if (after !== undefined && net?.after !== undefined) throw duplicateKeyError(table, key, offset);
    // Inserted again to keep the order of the last writes.
    byKey.delete(id);
    byKey.set(id, { table, key, before: net?.before, after: after ?? net?.after });
  }
  return [...byKey.values()].map(({ table, key, before, after }) => {
    return { table, key, kind: kindOf(before, after), before, after };
  });
}

/** The table and key of a migrated row, and a string that identifies both. */
function locate(
  { table, keyOf }: TableReader,
  row: Row,
): { readonly id: string; readonly table: string; readonly key: unknown } {
  const key = keyOf(row);
  const parts = toKey(tupleOf(key), { table: table!, index: PRIMARY });
  return { id: `${table} ${toBase64Url(encodeKey(parts))}`, table: table!, key };
}

/**
 * The error for two rows of a batch, or of a snapshot if `offset` is absent, that get the same key.
 *
 * @param aliases the tables that were merged into this one, if that is the cause
 */
export function duplicateKeyError(
  table: string,
  key: unknown,
  offset?: number,
  aliases: readonly string[] = [],
): MemoirError {
  const cause = aliases.length === 0 ? '`migrate`' : `its alias ${aliases.join(', ')}`;
  const where = offset === undefined ? 'the snapshot' : `batch ${offset}`;
  const reason = `table ${table}: ${cause} gives two rows of ${where} the key ${show(key)}`;
  const advice = aliases.length === 0 ? '' : '. Leave out the alias, and move the rows that you need in an upgrade';
  return new MemoirError('SchemaIncompatible', `${reason}; keys must be unique${advice}`, {
    table,
    key: tupleOf(key),
    reasons: [reason],
    ...(offset !== undefined && { offset }),
  });
}
