import type { SelectStmt } from 'libpg-query';

import type { TableSchema } from '../../data/schema.js';
import type { Select, Source } from '../statement.js';
import type { Tokens } from '../syntax/tokens.js';
import type { Scope } from './scope.js';

/** What is known at a node of the syntax tree. */
export interface Context {
  readonly tokens: Tokens;
  readonly tables: readonly TableSchema[];
  /** The sources of the whole statement, by slot. */
  readonly sources: Source[];
  readonly scope: Scope;
  readonly depth: number;
  /** The location of the nearest enclosing node that has one. */
  readonly location: number;
  readonly bindSubquery: (select: SelectStmt, outer: Context) => Select;
}
