import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';

/** The error for a row whose key in an index is taken by another row. */
export function uniqueViolation({ name }: { readonly name: string }, index: string, key: Key, row: Row): MemoirError {
  return new MemoirError(
    'UniqueViolation',
    `${name} already has a row with ${index} ${key.map(show).join(', ')}: ${show(row)}. ` +
      'Update that row, or use another key',
    { table: name, index, key: cloneData(key), row: cloneData(row) },
  );
}
