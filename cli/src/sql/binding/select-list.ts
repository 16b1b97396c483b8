// The output columns of a `select`, and the references to them by number or by name.
import type { ColumnRef, Node, ResTarget } from 'libpg-query';

import type { Failure } from '../../failure.js';
import { formatCount, LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import { isSameExpression, type Column, type Expression, type Output } from '../statement.js';
import { hasStar, namesIn } from '../syntax/tree.js';
import { placeOf, type Context } from './context.js';
import { bindExpression } from './expressions.js';
import { findByName } from './names.js';

export interface SelectList {
  readonly outputs: readonly Output[];
  /** The outputs that are named by `as`. */
  readonly aliases: readonly Output[];
}

/** @throws `Failure` */
export function bindSelectList(nodes: readonly Node[], outer: Context): SelectList {
  const outputs: Output[] = [];
  const aliases: Output[] = [];
  for (const node of nodes) {
    const entry = (node as { ResTarget: ResTarget }).ResTarget;
    const context = { ...outer, location: entry.location ?? outer.location };
    const bound = bindEntry(entry, context);
    outputs.push(...bound);
    if (entry.name !== undefined) aliases.push(...bound);
    if (outputs.length > LIMITS.columns) throw tooManyColumns(placeOf(context));
  }
  return { outputs, aliases };
}

export function tooManyColumns(place: Place): Failure {
  return refusal(place, `there are more than ${formatCount(LIMITS.columns)} columns`);
}

/** An output column is named by its alias, or else by its field, or else by the text of its expression. */
function bindEntry({ name: alias, val: node }: ResTarget, context: Context): readonly Output[] {
  if (alias === undefined && 'ColumnRef' in node! && hasStar(node.ColumnRef.fields))
    return expandStar(node.ColumnRef, context).map(outputOfColumn);
  const expression = bindExpression(node!, context);
  if (alias === undefined && expression.kind === 'column') return [outputOfColumn(expression)];
  // The tree has the alias in lower case. The last token has it as it was typed.
  const { text, lastName } = context.tokens.selectListEntry(context.location);
  return [{ name: alias === undefined ? text : lastName, expression }];
}

function expandStar({ fields }: ColumnRef, context: Context): readonly Column[] {
  const qualifiers = namesIn(fields);
  if (qualifiers.length > 1) throw unsupported(placeOf(context), '* within a column');
  const [table] = context.tokens.spell(context.location, qualifiers);
  return context.scope.expandStar(table, placeOf(context));
}

function outputOfColumn(column: Column): Output {
  return { name: column.path.join('.'), expression: column };
}

/** The output column that an integer in `group by` or `order by` means. Undefined for other nodes. */
export function outputByNumber(node: Node, outputs: readonly Output[], { tokens }: Context): Expression | undefined {
  if (!('A_Const' in node) || node.A_Const.ival === undefined) return undefined;
  const position = node.A_Const.ival.ival ?? 0;
  const output = outputs[position - 1];
  if (output !== undefined) return output.expression;
  throw refusal(tokens.place(node.A_Const.location), `there is no column ${position}: SELECT has ${outputs.length}`);
}

/**
 * The output column that a name by itself in `order by` means: there, output columns take precedence over the columns
 * of tables. Undefined for other nodes, and if the name is not an alias and fits no output, or different ones.
 */
export function outputByName(node: Node, outputs: readonly Output[], context: Context): Expression | undefined {
  if (!('ColumnRef' in node)) return undefined;
  const { tokens, scope } = context;
  const { fields, location = 0 } = node.ColumnRef;
  const names = namesIn(fields);
  if (names.length !== 1 || hasStar(fields)) return undefined;
  const name = tokens.spell(location, names)[0]!;
  const alias = findByName(scope.aliases, name, tokens.place(location));
  if (alias !== undefined) return alias.expression;
  const [first, ...others] = outputs.filter((output) => output.name.toLowerCase() === name.toLowerCase());
  if (first === undefined) return undefined;
  const isUnambiguous = others.every((other) => isSameExpression(other.expression, first.expression));
  return isUnambiguous ? first.expression : undefined;
}
