// A migration can give several old rows the same primary key. A store opens only if such duplicates were deleted before
// its snapshot, but its history still has them. A single change then does not determine a key's row: deleting one
// duplicate leaves the other. So the changes of a migrated table are applied one by one, from a known state.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { kindOf, tupleOf, type AnyChange } from '../../log/batch.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { invertChange } from '../../engine/tables/diff.js';
import type { Engine } from '../../engine/tables/engine.js';
import { equalFields } from '../../codecs/values/equality.js';
import { NetChanges, rowId } from '../../log/streams/net-changes.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** False if the keys of a table are certainly unique from the state before a batch on. */
export function* mayShareKeys(
  { archive }: RetainedLog,
  table: TableState,
  batch: number,
  pacer: Pacer,
): Steps<boolean> {
  if (table.definition.isMigrated !== true) return false;
  return archive === undefined || (yield* archive.storedForm(table.name, batch, pacer)) !== 'current';
}

/** The rows that have a key after some of its changes. @throws `SchemaIncompatible` if they cannot be told apart */
export function rowsAfter(start: readonly (Row | undefined)[], changes: readonly AnyChange[]): readonly Row[] {
  const rows = start.filter((row) => row !== undefined);
  for (const { table, key, before, after } of changes) {
    if (before !== undefined) {
      const place = rows.length > 1 ? rows.findIndex((row) => equalFields(row, before)) : 0;
      if (place < 0) throw sharedKeyError(table, tupleOf(key));
      rows.splice(place, 1);
    }
    if (after !== undefined) rows.push(after);
  }
  return rows;
}

/** The changes that undo the given ones. */
export function reverted(changes: readonly AnyChange[]): readonly AnyChange[] {
  return changes.map(invertChange).reverse();
}

export function sharedKeyError(
  table: string,
  key: ReturnType<typeof tupleOf>,
  offset?: number,
  aliases: readonly string[] = [],
): MemoirError {
  const cause = aliases.length === 0 ? '`migrate`' : `its alias ${aliases.join(', ')}`;
  const when = offset === undefined ? 'in the past' : `at offset ${offset}`;
  const reason = `table ${table}: ${cause} gives two rows the key ${show(key.length === 1 ? key[0] : key)} ${when}`;
  const fields = { table, key, reasons: [reason], ...(offset !== undefined && { offset }) };
  return new MemoirError(
    'SchemaIncompatible',
    `${reason}; keys must be unique, so read from after the duplicate was deleted`,
    fields,
  );
}

/** True if a migration or an alias can give two rows of a table the same key, which a net change would hide. */
export function needsChains({ definition }: TableState): boolean {
  return definition.isMigrated === true || definition.aliases.length > 0;
}

/** Like `NetChanges`, but where `needsChains`, it combines two changes only if the second continues the first. */
export class PastChanges implements Iterable<AnyChange> {
  /** The changes of those tables by their key, oldest first. */
  readonly chains = new Map<string, AnyChange[]>();
  readonly #others = new NetChanges();
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  add(changes: readonly AnyChange[]): void {
    const others: AnyChange[] = [];
    for (const change of changes) {
      const table = this.#engine.tables.get(change.table);
      if (table !== undefined && needsChains(table)) this.#addToChain(change);
      else others.push(change);
    }
    this.#others.add(others);
  }

  *[Symbol.iterator](): Generator<AnyChange> {
    yield* this.#others;
    for (const chain of this.chains.values()) yield* chain;
  }

  /** Includes the updates that seem to cancel out, as all do whose `before` was not decoded. */
  *unfiltered(): Generator<AnyChange> {
    yield* this.#others.byRow.values();
    for (const chain of this.chains.values()) yield* chain;
  }

  *inverted(): Generator<AnyChange> {
    for (const change of this.#others) yield invertChange(change);
    for (const chain of this.chains.values()) yield* reverted(chain);
  }

  #addToChain(change: AnyChange): void {
    const { table, key, after } = change;
    const id = rowId(table, tupleOf(key));
    const chain = this.chains.getOrInsertComputed(id, () => []);
    const isContinued = chain.length > 0 && isSameRow(chain.at(-1)!.after, change.before);
    const { before } = isContinued ? chain.pop()! : change;
    if ((before ?? after) !== undefined) chain.push({ table, key, kind: kindOf(before, after), before, after });
    if (chain.length === 0) this.chains.delete(id);
  }
}

function isSameRow(one: Row | undefined, other: Row | undefined): boolean {
  return one === undefined || other === undefined ? one === other : equalFields(one, other);
}
