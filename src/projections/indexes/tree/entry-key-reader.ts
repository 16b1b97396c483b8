import type { Key } from '../../../codecs/keys/key.js';
import type { PrefixEncoder } from './bulk-load.js';
import type { RefList } from './order-by-values.js';

export interface EntrySorter extends PrefixEncoder {
  /** The indexes of entries in key order, if there is a faster way than by their prefixes. */
  orderOf?(entries: RefList): Int32Array | undefined;
}

export interface EntryKeyReader extends EntrySorter {
  /** Whether the key of an entry begins with these parts. Only for readers that need not compute the key for this. */
  beginsWith?(ref: number, start: Key): boolean;
  /** The key itself, for entries with equal prefixes. */
  fullKey(ref: number): Key;
}
