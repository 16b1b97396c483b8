// Clients and later commands refer to rows by their generated ids, so a replay must generate the same ids.

import { isPlainObject } from '../../../codecs/values/plain-data.js';
import { recordedCommand } from '../../../features/recorded-commands/recorded-command.js';
import { callInfo } from '../../../features/sessions/caller.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { getOrInsert } from '../../../platform/collections/maps.js';
import type { ChangePair } from './comparison.js';

/** A UUID of version 8, as `newId` makes them. */
const NEW_ID = /[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/** The assumed maximum of ids that a command generates without storing them. The log does not record the count. */
const UNUSED_MAX = 8;

/** Finds a table in which each run inserted a key that the other run did not. */
export function tableWithOtherKeys(pairs: readonly ChangePair[]): string | undefined {
  const insertedOnlyBy = (side: keyof ChangePair, other: keyof ChangePair): readonly string[] =>
    pairs.flatMap((pair) => (pair[side]?.kind === 'insert' && pair[other] === undefined ? [pair[side].table] : []));
  const gone = new Set(insertedOnlyBy('original', 'replayed'));
  return insertedOnlyBy('replayed', 'original').find((table) => gone.has(table));
}

/**
 * Finds a table in which the original run and the replay stored different results of `newId`. A table is ignored if
 * the replay only added rows to it.
 */
export function tableWithOtherIds(
  batch: AnyBatch,
  pairs: readonly ChangePair[],
  original: readonly AnyChange[],
  replayed: readonly AnyChange[],
): string | undefined {
  const first = idsByTable(original);
  const second = idsByTable(replayed);
  const command = first.size > 0 ? recordedCommand(batch) : undefined;
  if (command === undefined) return undefined;
  const stored = [...first.values(), ...second.values()].reduce((sum, ids) => sum + ids.size, 0);
  const drawn = Array.from({ length: stored + UNUSED_MAX }, callInfo(command.user, command.id, 0).newId);
  const drawnIn = (ids: ReadonlySet<string> | undefined): string => drawn.filter((id) => ids?.has(id)).join();
  const changed = new Set(pairs.flatMap((pair) => pair.original?.table ?? []));
  return [...changed].find((table) => {
    const both = [drawnIn(first.get(table)), drawnIn(second.get(table))];
    return !both.includes('') && both[0] !== both[1];
  });
}

function idsByTable(changes: readonly AnyChange[]): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, Set<string>>();
  for (const { table, after } of changes)
    for (const id of idsIn(after)) getOrInsert(found, table, () => new Set<string>()).add(id);
  return found;
}

function idsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.match(NEW_ID) ?? [];
  return Array.isArray(value) || isPlainObject(value) ? Object.values(value).flatMap(idsIn) : [];
}
