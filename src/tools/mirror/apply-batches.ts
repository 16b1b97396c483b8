import { sizeOf } from '../../core/facade.js';
import { internalsOf, PAST } from '../../store/facade.js';
import type { Session } from './databases/database.js';
import { eventValues, keyOf, rowValues, type Values } from './layout/layout.js';
import { readBatches } from './read-batches.js';
import { deleteRows, RowWriter } from './row-writer.js';
import type { MirrorSettings } from './settings.js';
import type { State } from './stored-state.js';

/** A transaction ends with the batch that reaches one of these limits. */
const BATCHES_MAX = 10_000;
const BYTES_MAX = 4 * 2 ** 20;

/**
 * Writes the net changes and the events of some batches after a state, and returns the new state. It deletes all old
 * rows before it inserts the new ones, since updates in any order can violate a unique index that a user has added.
 *
 * @returns undefined, without having written, if a batch requires a full `Comparison` instead
 */
export async function applyBatches(
  session: Session,
  settings: MirrorSettings,
  state: State,
): Promise<State | undefined> {
  const { store, layout, isOutdatedBy } = settings;
  const writes = new Map(
    layout.targets.map((target) => [target, { deleted: [] as string[], inserted: new Map<unknown, Values>() }]),
  );
  const last = { lineage: state.lineage, offset: Math.min(store.head, state.offset + BATCHES_MAX) };
  let { offset, at } = state;
  let bytes = 0;
  const past = internalsOf(store)[PAST]?.();
  for await (const batch of readBatches(store, state.offset + 1, last)) {
    if (isOutdatedBy(batch)) return undefined;
    for (const { table, before, after } of batch.changes) {
      const target = layout.tables.get(table);
      if (target === undefined) continue;
      past?.checkChanges?.(table);
      const { deleted, inserted } = writes.get(target)!;
      const key = keyOf(target, before ?? after!);
      if (!inserted.delete(key)) deleted.push(key);
      if (after !== undefined) inserted.set(keyOf(target, after), rowValues(target, after));
      bytes += sizeOf(after ?? key);
    }
    for (const [target, values] of eventValues(layout, batch)) {
      writes.get(target)!.inserted.set(values.at(-1), values);
      bytes += sizeOf(values);
    }
    ({ offset, at } = batch);
    if (bytes >= BYTES_MAX) break;
  }

  for (const [target, { deleted, inserted }] of writes) {
    await deleteRows(session, target, deleted);
    const writer = new RowWriter(session, target);
    for (const values of inserted.values()) await writer.add(values);
    await writer.flush();
  }
  return { ...state, offset, at };
}
