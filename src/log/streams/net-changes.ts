import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { encodeKey } from '../../codecs/keys/key-encoding.js';
import type { Key } from '../../codecs/keys/key.js';
import { kindOf, tupleOf, type AnyChange } from '../batch.js';

/** A text that is different for each row of a store. */
export function rowId(table: string, key: Key): string {
  return `${table} ${toBase64Url(encodeKey(key))}`;
}

/** Merges changes into one net change per row. */
export class NetChanges {
  readonly #byRow = new Map<string, AnyChange>();

  /** Adds later changes. */
  add(changes: readonly AnyChange[]): void {
    for (const change of changes) {
      const { table, key, after } = change;
      const id = rowId(table, tupleOf(key));
      const before = this.#byRow.has(id) ? this.#byRow.get(id)!.before : change.before;
      this.#byRow.delete(id);
      // A row that was inserted and deleted again has no net change.
      if (before === undefined && after === undefined) continue;
      this.#byRow.set(id, { table, key, kind: kindOf(before, after), before, after });
    }
  }

  /** In the order of each row's last write, without changes that cancel out. */
  *[Symbol.iterator](): Generator<AnyChange> {
    for (const change of this.#byRow.values()) if (!equalPlain(change.before, change.after)) yield change;
  }

  list(): readonly AnyChange[] {
    return [...this];
  }
}
