import { equalRows } from '../../../codecs/values/unknown-fields.js';
import { kindOf, tupleOf, type AnyChange } from '../../../log/batch.js';
import { NetChanges, rowId } from '../../../log/streams/net-changes.js';
import { invertChange } from '../../../engine/tables/diff.js';

/** The changes that lead from the rows of a store to those of its fork, kept up to date while both commit. */
export class DifferentRows {
  readonly #byRow: Map<string, AnyChange>;
  readonly #edits: readonly AnyChange[];

  /** @param edits the manual edits included in `changes`; they are reverted here, and reapplied by `list` */
  constructor(changes: readonly AnyChange[], edits: readonly AnyChange[]) {
    this.#byRow = new Map(changes.map((change) => [idOf(change), change]));
    this.#edits = edits;
    this.apply('after', edits.map(invertChange));
  }

  /** @param side `before` for changes of the store, and `after` for those of the fork */
  apply(side: 'before' | 'after', changes: readonly AnyChange[]): void {
    for (const change of changes) {
      const { table, key } = change;
      const id = idOf(change);
      const known = this.#byRow.get(id) ?? { before: change.before, after: change.before };
      const before = side === 'before' ? change.after : known.before;
      const after = side === 'after' ? change.after : known.after;
      if (equalRows(before, after)) this.#byRow.delete(id);
      else this.#byRow.set(id, { table, key, kind: kindOf(before, after), before, after });
    }
  }

  /** How the row of a change differs; undefined if it is the same on both sides. */
  find(change: AnyChange): AnyChange | undefined {
    return this.#byRow.get(idOf(change));
  }

  /** If a row changed after a manual edit, the edit stays a separate change, so the merge detects the conflict. */
  list(): readonly AnyChange[] {
    const isOvertaken = (edit: AnyChange): boolean =>
      !equalRows((this.#byRow.get(idOf(edit)) ?? { after: edit.before }).after, edit.before);
    const net = new NetChanges();
    net.add([...this.#byRow.values(), ...this.#edits.filter((edit) => !isOvertaken(edit))]);
    return [...net.list(), ...this.#edits.filter(isOvertaken)];
  }
}

function idOf({ table, key }: AnyChange): string {
  return rowId(table, tupleOf(key));
}
