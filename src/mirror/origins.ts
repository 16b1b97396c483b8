// Relates the tables and columns that a mirror has made to those that a release wants.

import type { Target } from './layout/layout.js';
import type { Trace } from './settings.js';
import type { Made } from './stored-state.js';

export function originOf({ name, source, aliases }: Pick<Target, 'name' | 'source' | 'aliases'>, trace?: Trace): Made {
  return { name, source, aliases, ids: trace?.ids, drops: trace?.drops };
}

/** True if they are the same under two names. After a rollback, it is `made` that has the alias. */
export function isFormer(made: Made, wanted: Made): boolean {
  return overlap(made.ids, wanted.ids) || overlap(namesOf(made), namesOf(wanted));
}

/** True if the store has dropped what `made` contains, and uses its name again. */
export function isReplaced(made: Made, wanted: Made): boolean {
  return made.ids !== undefined && wanted.ids !== undefined && !overlap(made.ids, wanted.ids);
}

/** True if the store has dropped the field of a column, or one within it. */
export function hasDroppedValues(made: Made, wanted: Made): boolean {
  return isReplaced(made, wanted) || (wanted.drops ?? 0) > (made.drops ?? Infinity);
}

function namesOf({ source, aliases = [] }: Made): readonly string[] {
  return source === undefined ? [] : [source, ...aliases];
}

function overlap(some: readonly string[] = [], others: readonly string[] = []): boolean {
  return some.some((one) => others.includes(one));
}
