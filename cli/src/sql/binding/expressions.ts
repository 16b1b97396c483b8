import type { A_Const, A_Expr, BooleanTest, ColumnRef, FuncCall, Node, SubLink } from 'libpg-query';

import { LIMITS } from '../limits.js';
import { refusal, unsupported, type Place } from '../refusal.js';
import {
  aggregateIn,
  sourcesIn,
  type AggregateName,
  type ArithmeticOperator,
  type ComparisonOperator,
  type Expression,
} from '../statement.js';
import { tooDeep } from '../syntax/parse.js';
import { namesIn, unsupportedNode } from '../syntax/unsupported.js';
import type { Context } from './context.js';
import {
  asCondition,
  checkComparable,
  checkType,
  commonType,
  comparable,
  constant,
  expression,
  numberConstant,
  numericType,
  readAs,
} from './types.js';

const ARITHMETIC: readonly string[] = ['+', '-', '*', '/', '%'] satisfies ArithmeticOperator[];
/** The parser turns `!=` into `<>`. */
const COMPARISONS: readonly string[] = ['=', '<>', '<', '<=', '>', '>='] satisfies ComparisonOperator[];
const AGGREGATES: readonly string[] = ['count', 'sum', 'avg', 'min', 'max'] satisfies AggregateName[];

/** Resolves the names in an expression, and checks its types. @throws `Failure` */
export function bindExpression(node: Node, outer: Context): Expression {
  const [{ location = -1 }] = Object.values(node) as [{ readonly location?: number }];
  const context = { ...outer, depth: outer.depth + 1, location: location < 0 ? outer.location : location };
  const place = placeOf(context);
  if (context.depth > LIMITS.depth) throw tooDeep(place);
  if ('A_Const' in node) return bindLiteral(node.A_Const, place);
  if ('ColumnRef' in node) return bindColumn(node.ColumnRef, context);
  if ('A_Expr' in node) return bindOperator(node.A_Expr, context);
  if ('FuncCall' in node) return bindAggregate(node.FuncCall, context);
  if ('SubLink' in node) return bindSubquery(node.SubLink, context);
  if ('BooleanTest' in node) return bindBooleanTest(node.BooleanTest, context);
  if ('CoalesceExpr' in node) return coalesce(bindAll(node.CoalesceExpr.args, context), place);
  if ('BoolExpr' in node) {
    const kind = ({ AND_EXPR: 'and', OR_EXPR: 'or', NOT_EXPR: 'not' } as const)[node.BoolExpr.boolop!];
    return expression({ kind }, 'boolean', place, bindAll(node.BoolExpr.args, context).map(asCondition));
  }
  if ('NullTest' in node) {
    const test = compare('is', bindExpression(node.NullTest.arg!, context), constant(null, 'null', place), place);
    return negatedIf(node.NullTest.nulltesttype === 'IS_NOT_NULL', test);
  }
  // PostgreSQL reads this word as a function, but it is a common name for a field.
  if ('SQLValueFunction' in node && node.SQLValueFunction.op === 'SVFOP_USER')
    return context.scope.resolve(context.tokens.spell(location, ['user']), place);
  throw unsupportedNode(context.tokens, node, context.location);
}

export function compare(operator: ComparisonOperator, left: Expression, right: Expression, place: Place): Expression {
  return expression({ kind: 'comparison', operator }, 'boolean', place, comparable(left, right));
}

/** @throws `Failure` if the expression has an aggregate */
export function withoutAggregate(bound: Expression, clause: string): Expression {
  const found = aggregateIn(bound);
  if (found === undefined) return bound;
  throw refusal(found.place, `${found.name}() cannot be used in ${clause}${clause === 'WHERE' ? ': use HAVING' : ''}`);
}

function placeOf({ tokens, location }: Context): Place {
  return tokens.place(location);
}

function bindAll(nodes: readonly Node[] | undefined, context: Context): readonly Expression[] {
  return (nodes ?? []).map((node) => bindExpression(node, context));
}

function negatedIf(isNegated: boolean, condition: Expression): Expression {
  return isNegated ? expression({ kind: 'not' }, 'boolean', condition.place, [condition]) : condition;
}

/** The tree leaves out values that are 0, false or empty. */
function bindLiteral({ ival, fval, sval, boolval, bsval }: A_Const, place: Place): Expression {
  if (ival !== undefined) return constant(ival.ival ?? 0, 'integer', place);
  if (fval !== undefined) return numberConstant(fval.fval!.replaceAll('_', ''), place);
  if (sval !== undefined) return constant(sval.sval ?? '', 'text', place);
  if (boolval !== undefined) return constant(boolval.boolval ?? false, 'boolean', place);
  if (bsval === undefined) return constant(null, 'null', place);
  if (!/^x([\da-f]{2})*$/i.test(bsval.bsval!)) throw unsupported(place, 'a string of bits', "write bytes as x'00ff'");
  return constant(new Uint8Array(Buffer.from(bsval.bsval!.slice(1), 'hex')), 'bytes', place);
}

function bindColumn({ fields }: ColumnRef, context: Context): Expression {
  const names = namesIn(fields);
  if (!names.every((name) => name !== undefined)) throw unsupported(placeOf(context), '* within an expression');
  return context.scope.resolve(context.tokens.spell(context.location, names), placeOf(context));
}

function bindOperator(node: A_Expr, context: Context): Expression {
  const place = placeOf(context);
  const operator = namesIn(node.name).join('.');
  const left = (): Expression => bindExpression(node.lexpr!, context);
  const list = (): readonly Expression[] => bindAll('List' in node.rexpr! ? node.rexpr.List.items : [], context);
  switch (node.kind) {
    case 'AEXPR_OP':
      return bindSymbol(operator, node, context);
    case 'AEXPR_DISTINCT':
    case 'AEXPR_NOT_DISTINCT':
      return negatedIf(
        node.kind === 'AEXPR_DISTINCT',
        compare('is', left(), bindExpression(node.rexpr!, context), place),
      );
    case 'AEXPR_IN':
      return negatedIf(operator === '<>', among(left(), list(), place));
    case 'AEXPR_LIKE':
    case 'AEXPR_ILIKE':
      return negatedIf(operator.startsWith('!'), bindLike(node, context));
    case 'AEXPR_BETWEEN':
    case 'AEXPR_NOT_BETWEEN': {
      const value = left();
      const [low, high] = list();
      const bounds = [compare('>=', value, low!, place), compare('<=', value, high!, place)];
      return negatedIf(node.kind === 'AEXPR_NOT_BETWEEN', expression({ kind: 'and' }, 'boolean', place, bounds));
    }
    case 'AEXPR_SIMILAR':
      throw unsupported(place, 'SIMILAR TO');
    case 'AEXPR_NULLIF':
      throw unsupported(place, 'the function nullif()');
    case 'AEXPR_OP_ANY':
    case 'AEXPR_OP_ALL':
      throw unsupported(place, node.kind.replace('AEXPR_OP_', ''));
    default:
      throw unsupported(place, operator);
  }
}

function bindSymbol(symbol: string, { lexpr, rexpr }: A_Expr, context: Context): Expression {
  const place = placeOf(context);
  const operator = symbol === '==' ? '=' : symbol;
  const isKnown = lexpr === undefined ? /^[-+]$/.test(operator) : [...ARITHMETIC, ...COMPARISONS].includes(operator);
  // PostgreSQL reads `!=-1` and `%-1` as one operator and a number.
  const advice = /^(!=|%)[-+]$/.test(operator) ? 'put a space before the sign' : undefined;
  if (!isKnown) throw unsupported(place, `the operator ${operator}`, advice);
  const left = lexpr === undefined ? constant(0, 'integer', place) : bindExpression(lexpr, context);
  const right = bindExpression(rexpr!, context);
  if (COMPARISONS.includes(operator)) return compare(operator as ComparisonOperator, left, right, place);
  const type = numericType([left, right], operator);
  return expression({ kind: 'arithmetic', operator: operator as ArithmeticOperator }, type, place, [left, right]);
}

function among(value: Expression, items: readonly Expression[], place: Place): Expression {
  // A literal on the left may be read as another type for each item.
  if (value.kind === 'constant') {
    const comparisons = items.map((item) => compare('=', value, item, place));
    return expression({ kind: 'or' }, 'boolean', place, comparisons);
  }
  return expression({ kind: 'in' }, 'boolean', place, [value, ...items.map((item) => comparable(value, item)[1])]);
}

function bindLike({ kind, lexpr, rexpr }: A_Expr, context: Context): Expression {
  // The parser turns `pattern escape character` into a call.
  const call = 'FuncCall' in rexpr! ? rexpr.FuncCall : undefined;
  const hasEscape = namesIn(call?.funcname).join('.') === 'pg_catalog.like_escape';
  const [value, pattern, character] = bindAll([lexpr!, ...(hasEscape ? call!.args! : [rexpr!])], context);
  checkType(value!, ['text', 'integer', 'bigint', 'number', 'date'], 'LIKE needs text');
  checkType(pattern!, ['text'], 'LIKE needs text');
  const escape = character?.kind === 'constant' && typeof character.value === 'string' ? character.value : undefined;
  if (character !== undefined && !/^.$/su.test(escape ?? ''))
    throw refusal(character.place, "ESCAPE needs one character, such as '!'");
  const operation = { kind: 'like', escape, foldsAllLetters: kind === 'AEXPR_ILIKE' } as const;
  return expression(operation, 'boolean', placeOf(context), [value!, pattern!]);
}

function bindBooleanTest({ arg, booltesttype = 'IS_TRUE' }: BooleanTest, context: Context): Expression {
  const place = placeOf(context);
  // The negation is a boolean, even if the operand is a number.
  const negation = negatedIf(true, asCondition(bindExpression(arg!, context)));
  const expected = booltesttype.endsWith('UNKNOWN') ? null : booltesttype.endsWith('FALSE');
  const test = compare('is', negation, constant(expected, 'boolean', place), place);
  return negatedIf(booltesttype.startsWith('IS_NOT'), test);
}

function coalesce(given: readonly Expression[], place: Place): Expression {
  const time = given.find(({ type }) => type === 'date');
  const operands = time === undefined ? given : given.map((operand) => readAs(operand, time));
  return expression({ kind: 'coalesce' }, commonType(operands.map(({ type }) => type)), place, operands);
}

function bindAggregate(call: FuncCall, context: Context): Expression {
  const { tokens, location, scope } = context;
  const place = placeOf(context);
  const name = namesIn(call.funcname).at(-1)! as AggregateName;
  if (call.over !== undefined) throw unsupported(tokens.place(tokens.find(location, 'over')), 'a window (OVER)');
  if (!AGGREGATES.includes(name) || call.funcname!.length > 1) {
    // The parser renames some functions, such as `trim`.
    const typed =
      call.funcformat === 'COERCE_SQL_SYNTAX' ? tokens.at(location)!.text : namesIn(call.funcname).join('.');
    throw unsupported(place, `the function ${typed}()`, `there are ${AGGREGATES.join(', ')} and coalesce`);
  }
  if (call.agg_filter !== undefined) throw unsupported(tokens.place(tokens.find(location, 'filter')), 'FILTER');
  if (call.agg_order !== undefined) throw unsupported(place, `ORDER BY in ${name}()`);
  if (call.func_variadic === true) throw unsupported(place, 'VARIADIC');
  const operands = bindAll(call.args, context).map((operand) => withoutAggregate(operand, `${name}()`));
  if (operands.length !== 1 && !(name === 'count' && call.agg_star === true))
    throw refusal(place, `${name}() takes one value`);
  const sources = operands.flatMap((operand) => [...sourcesIn(operand)]);
  // In SQL, it would aggregate the rows of the enclosing query.
  if (sources.length > 0 && !sources.some((source) => scope.sources.includes(source)))
    throw unsupported(place, `${name}() of the columns of an enclosing query`);
  const operation = { kind: 'aggregate', name, isDistinct: call.agg_distinct === true } as const;
  if (name === 'count') return expression(operation, 'integer', place, operands);
  if (name === 'min' || name === 'max') return expression(operation, operands[0]!.type, place, operands);
  const type = numericType(operands, `${name}()`);
  return expression(operation, name === 'avg' ? 'number' : type, place, operands);
}

function bindSubquery({ subLinkType, testexpr, operName, subselect }: SubLink, context: Context): Expression {
  const place = placeOf(context);
  if (subLinkType === 'EXPR_SUBLINK') throw unsupported(place, 'a subquery as a value', 'use a join, IN or EXISTS');
  if (subLinkType !== 'EXISTS_SUBLINK' && (subLinkType !== 'ANY_SUBLINK' || operName !== undefined))
    throw unsupported(place, subLinkType!.replace('_SUBLINK', ''));
  const value = testexpr && bindExpression(testexpr, context);
  const select = context.bindSubquery('SelectStmt' in subselect! ? subselect.SelectStmt : {}, context);
  if (value === undefined) return expression({ kind: 'exists', select }, 'boolean', place);
  const [output, extra] = select.outputs;
  if (extra !== undefined) throw refusal(extra.expression.place, 'the subquery of IN must have one column');
  const operand = readAs(value, output!.expression);
  checkComparable(operand, output!.expression);
  return expression({ kind: 'inSelect', select }, 'boolean', place, [operand]);
}
