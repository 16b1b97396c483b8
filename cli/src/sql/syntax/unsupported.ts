import type { Node, SelectStmt } from 'libpg-query';

import type { Failure } from '../../failure.js';
import { unsupported } from '../refusal.js';
import type { Tokens } from './tokens.js';

/** The nodes of PostgreSQL's tree whose first token does not name them. */
const NAMES: Readonly<Record<string, string>> = {
  A_Indirection: 'a subscript, or a field after parentheses,',
  GroupingSet: 'ROLLUP, CUBE or GROUPING SETS',
  ParamRef: 'a parameter',
  RangeFunction: 'a function in FROM',
  RangeSubselect: 'a subquery in FROM',
  RangeTableSample: 'TABLESAMPLE',
  RowExpr: 'a row of several values',
  TypeCast: 'CAST',
};

/** The refusal of a node of the tree, by its name. */
export function unsupportedNode(tokens: Tokens, node: Node, fallback: number): Failure {
  const [[kind, content]] = Object.entries(node) as [[string, { readonly location?: number }]];
  const { location = -1 } = content;
  const at = location >= 0 ? location : (startOf(node) ?? fallback);
  return unsupported(tokens.place(at), NAMES[kind] ?? tokens.at(at)?.text.toUpperCase() ?? kind);
}

/** Refuses the clauses of a `select` that are not supported. */
export function checkClauses(tokens: Tokens, select: SelectStmt, start: number): void {
  const refuse = (name: string, keyword = name.toLowerCase(), from = start): never => {
    throw unsupported(tokens.place(tokens.find(from, keyword)), name);
  };
  if (select.withClause !== undefined) refuse('WITH', 'with', select.withClause.location ?? 0);
  if (select.op !== 'SETOP_NONE') refuse(select.op!.replace('SETOP_', ''));
  if (select.valuesLists !== undefined) refuse('VALUES');
  if (select.intoClause !== undefined) refuse('SELECT INTO', 'into');
  if (select.windowClause !== undefined) refuse('WINDOW');
  if (select.lockingClause !== undefined) refuse('FOR UPDATE or FOR SHARE', 'for');
  if (select.limitOption === 'LIMIT_OPTION_WITH_TIES') refuse('WITH TIES', 'ties');
  // A plain `distinct` is a list of one empty node.
  if (select.distinctClause?.some((node) => Object.keys(node).length > 0)) refuse('DISTINCT ON', 'distinct');
  if (select.targetList === undefined) refuse('SELECT without columns', 'select');
}

/** The first location within a part of the tree. */
export function startOf(tree: object): number | undefined {
  let start = Infinity;
  // The tree may be too deep for recursion.
  const pending = [tree];
  for (let part; (part = pending.pop()) !== undefined;)
    for (const [name, value] of Object.entries(part) as [string, unknown][]) {
      if (typeof value === 'object' && value !== null) pending.push(value);
      else if (name === 'location' && (value as number) >= 0) start = Math.min(start, value as number);
    }
  return start === Infinity ? undefined : start;
}

/** The texts in a list of names. A star is undefined. */
export function namesIn(nodes: readonly Node[] = []): readonly (string | undefined)[] {
  return nodes.map((node) => ('String' in node ? node.String.sval : undefined));
}
