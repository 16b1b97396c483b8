// Relates the tables and columns that a mirror has made to those that a release wants.

import type { Target } from './layout/layout.js';
import type { Made } from './stored-state.js';
import type { NameTrace } from '../../core/facade.js';

type Match = (made: Made, wanted: Made) => boolean;

export function originOf(
  { name, source, aliases }: Pick<Target, 'name' | 'source' | 'aliases'>,
  trace?: NameTrace,
): Made {
  return { name, source, aliases, ids: trace?.ids };
}

/** Pairs each wanted table or column with the existing one that holds its data, or else with one of the same name. */
export function pair<A extends Made>(before: readonly A[], wanted: readonly Made[], hasSameName: Match): Map<Made, A> {
  const hasValues: Match = (made, one) => isFormer(made, one) && !isReplaced(made, one);
  const isUnchanged: Match = (made, one) => hasSameName(made, one) && hasValues(made, one);
  const pairs = new Map<Made, A>();
  const free = new Set(before);
  for (const matches of [isUnchanged, hasValues, hasSameName]) {
    for (const one of wanted.filter((other) => !pairs.has(other))) {
      const made = [...free].find((other) => other.isEvent === one.isEvent && matches(other, one));
      if (made === undefined) continue;
      pairs.set(one, made);
      free.delete(made);
    }
  }
  return pairs;
}

/** True if both are the same table or column under two names. After a rollback, it is `made` that has the alias. */
export function isFormer(made: Made, wanted: Made): boolean {
  return overlap(made.ids, wanted.ids) || overlap(namesOf(made), namesOf(wanted));
}

/** True if the store has dropped what `made` contains, and uses its name again. */
function isReplaced(made: Made, wanted: Made): boolean {
  return made.ids !== undefined && wanted.ids !== undefined && !overlap(made.ids, wanted.ids);
}

function namesOf({ source, aliases = [] }: Made): readonly string[] {
  return source === undefined ? [] : [source, ...aliases];
}

function overlap(some: readonly string[] = [], others: readonly string[] = []): boolean {
  return some.some((one) => others.includes(one));
}
