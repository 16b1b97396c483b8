import { equalPlain } from '../codecs/values/equality.js';
import { checkEngine } from '../engine/consistency/check-engine.js';
import { streamIndexOf } from '../commands/events/stream-index.js';
import { isCurrentIn } from '../log/system-catalog/projection-versions.js';
import { checkProjection } from '../projections/checks/check-projection.js';
import { skippedProjection } from '../projections/checks/skipped-projections.js';
import { LogPass } from '../projections/pass/log-pass.js';
import { forgottenStreams } from '../log/events/forgotten-streams.js';
import { skippedField, type Skipped } from '../log/history/skipped.js';
import { assert } from '../platform/assert.js';
import { checkOptions } from '../platform/errors.js';
import { loadBatch } from '../engine/tables/apply-batch.js';
import { Engine } from '../engine/tables/engine.js';
import type { TableState } from '../engine/tables/table-state.js';
import type { FullParts } from './full-parts.js';
import type { CheckOptions, CheckReport } from './types/readable-store.js';

const REPLAY_SKIPPED: Skipped = {
  reason: 'NotInMemory',
  message: 'the comparison of the tables with a replay, since the first batches are not in memory',
};

/**
 * Implements `check`: compares the structures of a store with each other, and checks its projections.
 *
 * @param checkProjections returns the projections that it has skipped
 * @throws `Defect`, `ProjectionDiffers`, `HiddenState`
 */
export function checkStore(
  parts: FullParts,
  options: Partial<CheckOptions>,
  checkProjections: () => readonly Skipped[],
): CheckReport | undefined {
  checkOptions('check', options, ['report']);
  const { engine, reconstruction, retention, settings } = parts;
  checkEngine(engine);
  reconstruction.check();
  if (retention.hasFullHistory) checkReplay(parts);
  const skipped = checkProjections();
  if (options.report === true) return skippedField(retention.hasFullHistory ? skipped : [REPLAY_SKIPPED, ...skipped]);
  // Warn only of skipped projections. The replay check tests memoir itself, and is skipped for every long log.
  for (const { name, message } of skipped) {
    const advice = 'To get this as a result, call `check({ report: true })`';
    settings.warn('CheckSkipped', { projection: name! }, () => `check() has skipped ${message}. ${advice}`);
  }
  settings.deliverWarnings();
  return undefined;
}

/**
 * Checks the projections whose tables are in the store, and returns those that it has left out.
 *
 * @throws `ProjectionDiffers`, `HiddenState`
 */
export function checkOwnProjections(parts: FullParts): readonly Skipped[] {
  const { projector, log, metadata, projectionPast } = parts;
  // The first batch records the versions of the projections.
  if (log.head === 0 || projector === undefined) return [];
  const all = projector.definitionsAt(log.head);
  // A store that only reads may have other folds than the one that writes.
  const current = all.filter(
    (one) => isCurrentIn(metadata.sequences, one) && projectionPast.atHead.isUpToDate(one.name),
  );
  const pass = new LogPass(parts, current, true);
  try {
    return all.flatMap((definition) =>
      current.includes(definition)
        ? (checkProjection(definition, parts, parts, pass) ?? [])
        : skippedProjection(definition.name, 'Stale', 'whose tables were not written by these folds'),
    );
  } finally {
    pass.release();
  }
}

/**
 * Replays the whole log into new tables and compares their rows with the store's. To save time, the new tables have no
 * indexes. The store's indexes have already been checked against its rows.
 */
function checkReplay({ engine, log, metadata, retention }: FullParts): void {
  const replayed = new Engine(
    new Map([...engine.tables].map(([name, { definition }]) => [name, { ...definition, indexes: [] }])),
  );
  const heads = new Map<string, number>();
  for (const batch of log.read(1)) {
    loadBatch(replayed, batch);
    for (const { stream, position } of batch.events) if (stream !== undefined) heads.set(stream, position!);
    for (const stream of forgottenStreams(batch, metadata.streamPrefixes)) heads.delete(stream);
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
