import { equalPlain, withoutRecording } from '../../../core/facade.js';
import { internalsOf, PAST } from '../../../store/facade.js';

import type { RowEvent } from '../answers.js';
import { offsetAsked, tableName, type Answer } from '../inspected.js';
import { CELL, changedFields, DETAIL, keyFromText, shownFields, shownKey } from '../shown.js';
import {
  BATCHES_AT_ONCE,
  batchesIn,
  boundaryOf,
  readAt,
  tableIn,
  type AnyBatch,
  type AnyRowChange,
  type Source,
} from '../source.js';
import { linkFinder } from './links.js';
import { keyArgument } from './rows.js';
import { ignoreStale } from './up-to-date.js';

/** The maximum number of changes of a row in an answer. */
const CHANGES_MAX = 100;
/** How many of these changes may be later than the selected moment. */
const LATER_MAX = 20;
/** The maximum numbers of batches, and of changes, to search for a row's recent changes. */
const BATCHES_MAX = 1000;
const SEARCHED_MAX = 10_000;

/** A row at a moment, and who changed it when. */
export const rowAnswer: Answer<'row'> = async (inspected, parameters) => {
  const { source } = inspected;
  const name = tableName(inspected, parameters);
  const parts = keyFromText(parameters.required('key'));
  const offset = offsetAsked(inspected, parameters);
  const { key, row } = await readAt(source, offset, (moment) => {
    const table = tableIn(moment, name);
    const argument = keyArgument(table, parts);
    return { key: argument, row: table.get(argument) };
  });
  const near = await changesNear(source, name, key, offset);
  const isHot = near.length === CHANGES_MAX;
  const all = isHot ? near : (await readableHistory(source, name, key)).toReversed();
  const later = all.filter((change) => change.offset > offset).length;
  const start = isHot ? 0 : Math.max(0, Math.min(later - LATER_MAX, all.length - CHANGES_MAX));
  const history = all.slice(start, start + CHANGES_MAX);
  const linksOf = await linkFinder(source, name);
  return {
    offset,
    keyParts: shownKey(parts),
    ...(row !== undefined && { fields: shownFields(row, DETAIL), ...linksOf(row) }),
    history: history.map(eventOf),
    isCut: isHot || history.length < all.length,
  };
};

/** The readable history of a row. If a release has changed its projection, the history begins at the rebuild. */
async function readableHistory(source: Source, table: string, key: unknown): Promise<readonly AnyRowChange[]> {
  // With a signal, a store in memory also reads in time slices.
  const { signal } = new AbortController();
  const read = (from: number) => source.history(table, key, { from, signal }).catch(ignoreStale);
  let refused = source.retainedFrom;
  let changes = await read(refused);
  if (changes !== undefined) return changes;
  for (let accepted = source.head + 1; accepted - refused > 1;) {
    const middle = Math.floor((refused + accepted) / 2);
    const later = await read(middle);
    if (later === undefined) refused = middle;
    else [accepted, changes] = [middle, later];
  }
  return changes ?? [];
}

/**
 * The changes of a row in the batches around a moment, newest first. For a row that changes all the time, these are
 * enough, and its whole history would take long to read.
 */
async function changesNear(source: Source, table: string, key: unknown, offset: number) {
  const oldest = Math.max(source.retainedFrom - 1, boundaryOf(source, table));
  if (offset < oldest) return [];
  const past = internalsOf(source)[PAST]?.();
  const search = async (from: number, to: number, limit: number): Promise<readonly AnyRowChange[]> => {
    const found: AnyRowChange[] = [];
    let searched = 0;
    for await (const batch of batchesBetween(source, from, to)) {
      if (found.length >= limit || searched >= SEARCHED_MAX) break;
      searched += batch.changes.length;
      const change = batch.changes.find((one) => one.table === table && equalPlain(one.key, key));
      const version = change && { ...batch, ...change };
      if (version !== undefined && past?.isRemoval(table, version) !== true) found.push(version);
    }
    return found;
  };
  const before = await search(offset, Math.max(oldest, offset - BATCHES_MAX), CHANGES_MAX);
  const after = await search(offset + 1, Math.min(source.head, offset + BATCHES_MAX) + 1, CHANGES_MAX - before.length);
  return [...after.toReversed(), ...before];
}

/**
 * The batches from one offset up to or down to another, which is excluded. Batches can be large, so it starts with one.
 */
async function* batchesBetween(source: Source, from: number, to: number): AsyncGenerator<AnyBatch> {
  for (let at = from, count = 1; at !== to; count = Math.min(2 * count, BATCHES_AT_ONCE)) {
    const next = at < to ? Math.min(to, at + count) : Math.max(to, at - count);
    yield* at < to ? await batchesIn(source, at, next - 1) : (await batchesIn(source, next + 1, at)).toReversed();
    at = next;
  }
}

function eventOf({ offset, at, meta, kind, before, after }: AnyRowChange): RowEvent {
  return { offset, at, meta: shownFields(withoutRecording(meta), CELL), kind, fields: changedFields(before, after) };
}
