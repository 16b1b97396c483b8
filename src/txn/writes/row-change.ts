import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { toKey } from '../../codecs/keys/key.js';
import { isDate } from '../../codecs/values/is-date.js';
import { isReadOnly } from '../../codecs/values/read-only-dates.js';
import { kindOf, type AnyChange } from '../../log/batch.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** The change of a row as batches contain it. */
export function changeOf(table: TableState, before: Row | undefined, after: Row | undefined): AnyChange {
  const key = primaryKeyOf(table, (after ?? before) as Row);
  return { table: table.name, key, kind: kindOf(before, after), before, after };
}

function primaryKeyOf(table: TableState, row: Row): unknown {
  const { bare, primaryKey, isKeyImmutable } = table.definition;
  if (isKeyImmutable) return bare ? row[primaryKey[0]!] : table.keyOf(row);
  // The cached key may have copies from before the row's Dates became read-only.
  const parts = table.keyOf(row).map((cached, i) => {
    const stored = row[primaryKey[i]!];
    return isDate(stored) && isReadOnly(stored) ? stored : cached;
  });
  // `toKey` copies mutable Dates, so that a reader who modifies a key does not modify the row.
  const key = toKey(parts, { table: table.name, index: PRIMARY });
  return bare ? key[0] : key;
}
