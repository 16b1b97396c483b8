import { equalPlain } from '../../codecs/values/equality.js';
import type { Key } from '../../codecs/keys/key.js';
import { kindOf, tupleOf, type AnyChange } from '../batch.js';

/** A text that is different for each row of a store. It is not for storing: its form may change. */
export function rowId(table: string, key: Key): string {
  let id = table;
  for (const part of key) {
    if (typeof part === 'string') id += ` ${part.length}:${part}`;
    else if (part instanceof Date) id += ` @${part.getTime()}`;
    else id += typeof part === 'bigint' ? ` ${part}n` : ` ${part}`;
  }
  return id;
}

/** Merges changes into one net change per row. */
export class NetChanges {
  readonly #byRow = new Map<string, AnyChange>();

  /** Includes the changes that cancel out. */
  get byRow(): ReadonlyMap<string, AnyChange> {
    return this.#byRow;
  }

  /** Adds later changes. */
  add(changes: readonly AnyChange[]): void {
    for (const change of changes) {
      const { table, key, after } = change;
      const id = rowId(table, tupleOf(key));
      const earlier = this.#byRow.get(id);
      // An erasure also hides the row that an earlier change has replaced.
      const { before, isErased } =
        change.isErased === true && earlier?.before !== undefined ? change : (earlier ?? change);
      if (earlier !== undefined) this.#byRow.delete(id);
      // A row that was inserted and deleted again has no net change.
      if (before === undefined && after === undefined) continue;
      const net = { table, key, kind: kindOf(before, after), before, after };
      this.#byRow.set(id, isErased === true ? { ...net, isErased } : net);
    }
  }

  /** In the order of each row's last write, without changes that cancel out. */
  *[Symbol.iterator](): Generator<AnyChange> {
    for (const change of this.#byRow.values())
      if (change.isErased === true || !equalPlain(change.before, change.after)) yield change;
  }

  list(): readonly AnyChange[] {
    return [...this];
  }
}
