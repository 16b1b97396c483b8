import { getOwn, isPlainObject } from '../values/plain-data.js';
import { plainToJson } from '../values/plain-json.js';

/** The item is gone. */
const REMOVED = -1;
/** It is not known whether the item was removed or changed into one of the new items. */
export const AMBIGUOUS = -2;

/**
 * For each item of a list, its index in a changed list. An item is recognised if it is unchanged, or else by its field
 * `id` or its first field; if other items have the same value there, it must also keep its place. If only some of
 * several equal items are gone, it is not known which.
 */
export function matchItems(before: readonly unknown[], after: readonly unknown[]): readonly number[] {
  const matches: number[] = before.map(() => REMOVED);
  const old = new Set(before.keys());
  const added = new Set(after.keys());
  const pair = (keyOf: (item: unknown, index: number) => string, mustBeUnique: boolean): void => {
    const targets = Map.groupBy(added, (i) => keyOf(after[i], i));
    for (const [key, sources] of Map.groupBy(old, (i) => keyOf(before[i], i))) {
      const found = targets.get(key) ?? [];
      if (found.length === 0 || (mustBeUnique && (sources.length > 1 || found.length > 1))) continue;
      for (const [i, source] of sources.entries()) {
        matches[source] = sources.length > found.length ? AMBIGUOUS : found[i]!;
        old.delete(source);
        added.delete(found[i]!);
      }
    }
  };
  if (before.length === after.length) pair((item, index) => `${index} ${plainToJson(item)}`, true);
  pair(plainToJson, false);
  const counts = Map.groupBy(before.keys(), (i) => identifyingText(before[i]));
  const isShared = (item: unknown): boolean => (counts.get(identifyingText(item))?.length ?? 0) > 1;
  pair((item, index) => `${isShared(item) ? index : ''} ${identifyingText(item)}`, true);
  const addedKeys = new Set(Array.from(added, (i) => identifyingText(after[i])));
  for (const i of old) {
    const isCertain = added.size === 0 || (hasId(before[i]) && !addedKeys.has(identifyingText(before[i])));
    if (!isCertain) matches[i] = AMBIGUOUS;
  }
  return matches;
}

/** Like `matchItems`, for a step, which may change every field. With equal lengths, it falls back to positions. */
export function matchMigratedItems(before: readonly unknown[], after: readonly unknown[]): readonly number[] {
  const matches = matchItems(before, after);
  const taken = new Set(matches);
  return before.length === after.length ? matches.map((match, i) => (match < 0 && !taken.has(i) ? i : match)) : matches;
}

function hasId(item: unknown): boolean {
  return isPlainObject(item) && getOwn(item, 'id') !== undefined;
}

/** Items that are not objects, such as nested lists, all get the same text. */
function identifyingText(item: unknown): string {
  return isPlainObject(item) ? plainToJson(getOwn(item, 'id') ?? Object.values(item)[0] ?? null) : '';
}
