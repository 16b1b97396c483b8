import { equalPlain } from '../codecs/values/equality.js';
import { checkEngine } from '../features/consistency/check-engine.js';
import { streamIndexOf } from '../features/events/stream-index.js';
import { checkProjection } from '../features/derived-tables/check-projection.js';
import { assert } from '../platform/assert.js';
import { loadBatch } from '../projections/tables/apply-batch.js';
import { Engine } from '../projections/tables/engine.js';
import type { TableState } from '../projections/tables/table-state.js';
import { versionSequence } from '../txn/metadata/reserved-sequences.js';
import type { FullParts } from './full-parts.js';

/** Checks the structures of a store, and the tables of its projections. @throws `Defect` */
export function checkStore(parts: FullParts): void {
  checkStructures(parts);
  const { projector, log, metadata, gaps } = parts;
  for (const definition of projector?.definitionsAt(log.head) ?? []) {
    const { name, version } = definition;
    // A store that only reads may have other folds than the one that writes.
    if (metadata.sequences.get(versionSequence(name)) === version && gaps.isUpToDate(name))
      checkProjection(definition, parts);
  }
}

/** Compares the structures of a store with each other. @throws `Defect` if two disagree */
export function checkStructures(parts: FullParts): void {
  checkEngine(parts.engine);
  parts.reconstruction.check();
  if (parts.retention.hasFullHistory) checkReplay(parts);
}

/**
 * Replays the whole log into new tables and compares their rows with the store's. They have no indexes, which would
 * take most of the time: those of the store have been compared with its rows.
 */
function checkReplay({ engine, log, metadata, retention }: FullParts): void {
  const replayed = new Engine(
    new Map([...engine.tables].map(([name, { definition }]) => [name, { ...definition, indexes: [] }])),
  );
  const heads = new Map<string, number>();
  for (const batch of log.read(1)) {
    loadBatch(replayed, batch);
    for (const { stream, position } of batch.events) if (stream !== undefined) heads.set(stream, position!);
  }
  replayed.endTransaction();
  for (const [name, head] of heads) {
    assert(
      streamIndexOf(log).atOrBefore(name, head)?.position === head,
      `the index of streams has the last event of ${name}`,
    );
    // The head can be later: events whose type was dropped count as well.
    assert((metadata.streams.get(name) ?? 0) >= head, `the head of the stream ${name} is not before its last event`);
  }
  // The tables already have the batches that are on their way to the log; compare the state at its head.
  const version = retention.versions.at(log.head);
  for (const [name, table] of engine.tables)
    assert(hasRowsOf(table, version, replayed.tables.get(name)!), `replaying the log gives the table ${name}`);
}

/** True if a table's rows at a version equal the current rows of another. */
function hasRowsOf(table: TableState, version: number, other: TableState): boolean {
  if (table.rowCountAt(version) !== other.rowCountAt(Infinity)) return false;
  for (const [slot] of table.rows.entries()) {
    const row = table.rowAt(slot, version);
    if (row !== undefined && !equalPlain(row, other.rowByKey(table.keyOf(row)))) return false;
  }
  return true;
}
