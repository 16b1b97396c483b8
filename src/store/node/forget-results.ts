// The results that the session tables remember for deleted batches are replaced by a note. The stored batch has that
// note on both sides of each change, or it would keep the result. Its readers take the replaced rows from their state.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { COMMAND_IDS, OUTCOMES } from '../../codecs/schema/table-roles.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { StoredOutcome } from '../../commands/session-tables.js';
import { forEachInSlices } from '../../corrections/erasure/storage/history.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { ERASED_DIGEST } from '../../commands/sessions/outcomes.js';
import { createBatch, type AnyBatch } from '../../log/batch.js';
import type { FullParts } from '../full-parts.js';

/** The most rows in one batch. */
const ROWS_MAX = 10_000;

/** A row of the session tables with a result. */
export interface RememberedResult {
  readonly table: string;
  readonly row: StoredOutcome & Row;
}

/** Finds the results that batches before an offset have stored. */
export async function resultsBefore(parts: FullParts, offset: number): Promise<readonly RememberedResult[]> {
  const found = new Map<string, RememberedResult>();
  const idOf = (table: string, row: Row): string => JSON.stringify([table, keyOf(parts, table, row)]);
  for (const table of [COMMAND_IDS, OUTCOMES])
    await forEachInSlices(parts.engine.tables.get(table)?.rows.entries() ?? [], ([, row]) => {
      if (row !== undefined && hasResult(row)) found.set(idOf(table, row), { table, row });
    });
  await new SlicedRead(parts, undefined).run(function* (pacer) {
    const reader = parts.retained.reader(pacer);
    for (let at = Math.max(offset, parts.retained.retainedFrom); at <= parts.log.head && found.size > 0; at++) {
      for (const { table, before, after } of (yield* reader.at(at)).changes)
        if (before === undefined && (table === COMMAND_IDS || table === OUTCOMES)) found.delete(idOf(table, after!));
      if (pacer.isDue()) yield pacer.pause();
    }
  });
  return [...found.values()];
}

/** The batches that replace results. The last one is empty, because a snapshot includes the newest batch. */
export function forgettingBatches(parts: FullParts, results: readonly RememberedResult[]): readonly AnyBatch[] {
  const changes = results.flatMap(({ table, row }) => {
    const state = parts.engine.tables.get(table)!;
    const current = state.rowByKey(state.toPrimaryKey(keyOf(parts, table, row)));
    if (!equalPlain(current, row)) return [];
    const note = { ...row, ...(table === COMMAND_IDS && { digest: ERASED_DIGEST }), ...deletedOutcome(row) };
    return changeOf(state, note, note);
  });
  if (changes.length === 0) return [];
  const labels = { at: parts.log.lastAt, id: undefined, meta: { command: 'memoir.delete-history' }, events: [] };
  return Array.from({ length: Math.ceil(changes.length / ROWS_MAX) + 1 }, (_, i) =>
    createBatch({
      ...labels,
      offset: parts.log.head + 1 + i,
      changes: changes.slice(i * ROWS_MAX, (i + 1) * ROWS_MAX),
    }),
  );
}

function keyOf({ engine }: FullParts, table: string, row: Row): readonly unknown[] {
  return engine.tables.get(table)!.definition.primaryKey.map((field) => row[field]);
}

function hasResult({ value, refusal }: StoredOutcome): boolean {
  if (refusal?.reason === 'ResultDeleted') return false;
  return value !== undefined || (refusal?.data ?? refusal?.userMessage) !== undefined;
}

function deletedOutcome({ refusal }: StoredOutcome): StoredOutcome {
  const outcome = refusal === undefined ? 'accepted' : 'rejected';
  const message = `the command was ${outcome} earlier, and has not run again. Its result was deleted with the history`;
  return {
    value: undefined,
    refusal: { code: 'OffsetCompacted', reason: 'ResultDeleted', message, data: { outcome } },
  };
}
