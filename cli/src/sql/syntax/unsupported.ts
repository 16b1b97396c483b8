import type { Node, SelectStmt } from 'libpg-query';

import type { Failure } from '../../failure.js';
import { unsupported } from '../refusal.js';
import type { Tokens } from './tokens.js';
import { kindOf, locationOf, startOf } from './tree.js';

/** The nodes of PostgreSQL's tree whose first token does not name them. */
const NODE_NAMES: Readonly<Record<string, string>> = {
  A_Indirection: 'a subscript, or a field after parentheses,',
  GroupingSet: 'ROLLUP, CUBE or GROUPING SETS',
  ParamRef: 'a parameter',
  RangeFunction: 'a function in FROM',
  RangeSubselect: 'a subquery in FROM',
  RangeTableSample: 'TABLESAMPLE',
  RowExpr: 'a row of several values',
};

const SET_OPERATIONS = { SETOP_UNION: 'UNION', SETOP_INTERSECT: 'INTERSECT', SETOP_EXCEPT: 'EXCEPT' } as const;

/** The refusal of a node of the tree, by its name. @param fallback the location to show if the node has none */
export function unsupportedNode(tokens: Tokens, node: Node, fallback: number): Failure {
  const kind = kindOf(node);
  const location = locationOf(node) ?? startOf(node) ?? fallback;
  const name = NODE_NAMES[kind] ?? tokens.at(location)?.text.toUpperCase() ?? kind;
  return unsupported(tokens.place(location), name);
}

/** Refuses the clauses of a `select` that are not supported. @param start where to start looking for their keywords */
export function checkClauses(tokens: Tokens, select: SelectStmt, start: number): void {
  const refuse = (name: string, keyword: string, from = start): never => {
    throw unsupported(tokens.place(tokens.findKeyword(from, keyword)), name);
  };
  if (select.withClause !== undefined) refuse('WITH', 'with', select.withClause.location ?? 0);
  if (select.op !== 'SETOP_NONE') {
    const name = SET_OPERATIONS[select.op!];
    refuse(name, name.toLowerCase());
  }
  if (select.valuesLists !== undefined) refuse('VALUES', 'values');
  if (select.intoClause !== undefined) refuse('SELECT INTO', 'into');
  if (select.windowClause !== undefined) refuse('WINDOW', 'window');
  if (select.lockingClause !== undefined) refuse('FOR UPDATE or FOR SHARE', 'for');
  if (select.limitOption === 'LIMIT_OPTION_WITH_TIES') refuse('WITH TIES', 'ties');
  // A plain `distinct` is a list of one empty node.
  if (select.distinctClause?.some((node) => Object.keys(node).length > 0)) refuse('DISTINCT ON', 'distinct');
  if (select.targetList === undefined) refuse('SELECT without columns', 'select');
}
