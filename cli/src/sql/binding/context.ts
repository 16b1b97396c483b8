import type { SelectStmt } from 'libpg-query';

import type { Place } from '../refusal.js';
import type { Select, Source, Table } from '../statement.js';
import type { Tokens } from '../syntax/tokens.js';
import type { Scope } from './scope.js';

/** What is known at a node of the syntax tree. */
export interface Context {
  readonly tokens: Tokens;
  readonly tables: readonly Table[];
  /** The sources of the whole statement that are bound so far, by slot. */
  readonly sources: Source[];
  readonly scope: Scope;
  /** The number of expressions that enclose the node, including those around a subquery. */
  readonly depth: number;
  /** The location of the node, or else of the nearest enclosing node that has one. */
  readonly location: number;
  /** Binds a `select`. Expressions and selects contain each other, so an import would be a cycle. */
  readonly bindSubquery: (select: SelectStmt, outer: Context) => Select;
}

export function placeOf({ tokens, location }: Context): Place {
  return tokens.place(location);
}
