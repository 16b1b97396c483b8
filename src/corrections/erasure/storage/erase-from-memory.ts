import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyBatch } from '../../../log/batch.js';
import { guardBatch } from '../../../log/batches/defensive-copies.js';
import { type Erases, erasesOf } from '../../../log/erasure/erasure-batch.js';
import { MemoirError } from '../../../platform/errors.js';
import { streamIndexOf } from '../../../commands/events/stream-index.js';
import type { ErasureParts } from '../erasure-parts.js';
import { Redactor } from '../redacting/redactor.js';
import { type ErasurePlan, keyId, type StoreErasure } from '../targets/erasure-plan.js';
import { withFields } from '../targets/row-patches.js';
import { rowSearch } from '../texts/byte-search.js';

const ROWS_ADDED = { insert: 1, update: 0, delete: -1 } as const;

/** One erasure that does what the redactors do, in their order. */
export function erasureOf(redactors: readonly Redactor[]): StoreErasure {
  return {
    batch: (batch) => redactors.reduce((left, redactor) => redactor.batch(left), batch),
    meta: (meta) => redactors.reduce((left, redactor) => redactor.meta(left), meta),
    text: (text) => redactors.reduce((left, redactor) => redactor.text(left), text),
    plans: () => redactors.map(({ committed }) => committed),
  };
}

/**
 * Erases values from the batches and states that a store has in memory, step by step. Past states are rebuilt from the
 * batches when they are read again. Open views keep what they show.
 *
 * @param offset the batch that has erased them from the present state
 */
export function* eraseFromMemory(parts: ErasureParts, redactor: Redactor, offset: number): Generator<undefined> {
  const { log, retention, reconstruction, allMetadata, settings } = parts;
  const batch = (old: AnyBatch): AnyBatch => {
    const changed = redactor.batch(old);
    if (changed === old) return old;
    guardBatch(changed, settings.rules);
    return changed;
  };
  yield* log.erase(batch, redactor.mayChange);
  const isGone = (name: string): boolean => redactor.places.losesStream(name);
  streamIndexOf(log).remove(isGone);
  settings.skippedEvents.forget(isGone);
  for (const metadata of allMetadata) metadata.erase(batch, isGone, (id) => redactor.places.id(id));
  retention.eraseBefore(offset);
  reconstruction.forget();
  parts.deciderStates.clear();
  while (retention.needsMaintenance) {
    retention.maintain();
    yield undefined;
  }
}

/** Applies a batch to a replica. If it is that of an erasure, erases the same values there. @throws `LineageChanged` */
export function applyToReplica(parts: ErasureParts, batch: AnyBatch, apply: () => void): void {
  const plan = erasesOf(batch)?.old as ErasurePlan | undefined;
  // A plan without `eraseIn` has replaced texts in ways that this code cannot repeat.
  if (plan?.eraseIn === undefined) {
    refuseMissedErasure(parts, batch);
    return apply();
  }
  const redactor = Redactor.of({ plan, offset: batch.offset }, parts);
  const end = parts.erasures.begin(erasureOf([redactor]));
  try {
    apply();
    for (const _ of eraseFromMemory(parts, redactor, batch.offset));
  } finally {
    end(parts.log.head >= batch.offset);
  }
}

/** Throws if a replica holds values that `batch` erases, but the batch lacks the plan (`erases.old`) to redact them. */
function refuseMissedErasure(parts: ErasureParts, batch: AnyBatch): void {
  const erases = erasesOf(batch);
  if (erases === undefined) return;
  const table = hasOldValues(parts, batch, erases) ? erases.table : tableWithOtherCount(parts, batch, erases);
  if (table === undefined) return;
  const message =
    `this replica has values of ${table} that batch ${batch.offset} has erased, and the batch does not say which: ` +
    'restore a snapshot of the source, and follow again. Only a replica that follows the erasing store itself at ' +
    "that moment, with `erasures: 'replicate'`, is told the values: not one that is late, or follows another replica";
  throw new MemoirError('LineageChanged', message, { table, offset: batch.offset, lineage: parts.log.lineage });
}

/**
 * True if the replica read its history before the erasure. Otherwise, the erasure's batch would delete no row, and all
 * versions of the row would already have the replacement values.
 */
function hasOldValues({ engine, log }: ErasureParts, batch: AnyBatch, { table: name, key, fields }: Erases): boolean {
  const table = engine.tables.get(name);
  if (table === undefined) return false;
  if (fields === undefined) return batch.changes.some((change) => change.table === name && change.kind === 'delete');
  if (key === undefined) return false;
  const id = keyId(name, key);
  const changeIn = ({ changes }: AnyBatch) => changes.find((one) => one.table === name && keyId(name, one.key) === id);
  const present = table.rowByKey(table.toPrimaryKey(key));
  const erased = changeIn(batch)?.after ?? present;
  if (erased === undefined) return false;
  const replacements = fields.map((field) => [field, erased[field]] as const);
  const isOld = (row?: Row): boolean =>
    row !== undefined && withFields(row, replacements, table.definition.shape) !== row;
  for (const earlier of log.search(rowSearch([{ table, key }]))) {
    const change = changeIn(earlier);
    if (isOld(change?.before) || isOld(change?.after)) return true;
  }
  return isOld(present);
}

function tableWithOtherCount({ engine }: ErasureParts, batch: AnyBatch, erases: Erases): string | undefined {
  return Object.entries({ ...erases.others, [erases.table]: erases.rows }).find(([name, rows]) => {
    const changes = batch.changes.filter(({ table }) => table === name);
    const added = changes.reduce((sum, { kind }) => sum + ROWS_ADDED[kind], 0);
    const table = engine.tables.get(name);
    return rows !== undefined && table !== undefined && table.rowCountAt(Infinity) + added !== rows;
  })?.[0];
}
