// Walks the expressions of the syntax tree. It refuses every kind of node that it does not know.
import type {
  A_Expr,
  BooleanTest,
  BoolExpr,
  CaseExpr,
  CaseWhen,
  ColumnRef,
  Node,
  NullTest,
  SubLink,
  TypeCast,
} from 'libpg-query';

import { LIMITS } from '../limits.js';
import { refusal, unsupported } from '../refusal.js';
import type { ArithmeticOperator, ComparisonOperator, Expression, Select } from '../statement.js';
import { tooDeep } from '../syntax/parse.js';
import { hasStar, isWordUser, locationOf, namesIn } from '../syntax/tree.js';
import { unsupportedNode } from '../syntax/unsupported.js';
import { cast, castTypeOf } from './casts.js';
import { caseWhen, coalesce, nullif } from './conditionals.js';
import { placeOf, type Context } from './context.js';
import { bindCall, scalar } from './functions.js';
import { bindConstant, constant, expression } from './nodes.js';
import {
  arithmetic,
  between,
  comparison,
  hasTruthValue,
  inList,
  inSelect,
  isNull,
  like,
  not,
  scalarSelect,
} from './operators.js';
import { asCondition } from './types.js';

const SIGNS: readonly ArithmeticOperator[] = ['+', '-'];
const ARITHMETIC: readonly ArithmeticOperator[] = ['+', '-', '*', '/', '%'];
/** The parser turns `!=` into `<>`. */
const COMPARISONS: readonly ComparisonOperator[] = ['=', '<>', '<', '<=', '>', '>='];
/** PostgreSQL reads `!=-1` and `%-1` as one of these operators and a number. */
const OPERATORS_WITH_SIGN = ['!=-', '!=+', '%-', '%+'];

/** The operators that the parser gives to `not in`, `not like` and `not ilike`. */
const NOT_IN = '<>';
const NOT_LIKE = '!~~';
const NOT_ILIKE = '!~~*';

const LOGICAL_OPERATORS = { AND_EXPR: 'and', OR_EXPR: 'or', NOT_EXPR: 'not' } as const;

const BOOLEAN_TESTS = {
  IS_TRUE: { truth: true, isNegated: false },
  IS_NOT_TRUE: { truth: true, isNegated: true },
  IS_FALSE: { truth: false, isNegated: false },
  IS_NOT_FALSE: { truth: false, isNegated: true },
  IS_UNKNOWN: { truth: null, isNegated: false },
  IS_NOT_UNKNOWN: { truth: null, isNegated: true },
} as const;

/** Resolves the names in an expression, and checks its types. @throws `Failure` */
export function bindExpression(node: Node, outer: Context): Expression {
  const context = { ...outer, depth: outer.depth + 1, location: locationOf(node) ?? outer.location };
  const place = placeOf(context);
  if (context.depth > LIMITS.depth) throw tooDeep(place);
  if ('A_Const' in node) return bindConstant(node.A_Const, place);
  if ('ColumnRef' in node) return bindColumnReference(node.ColumnRef, context);
  if ('A_Expr' in node) return bindOperator(node.A_Expr, context);
  if ('BoolExpr' in node) return bindLogicalOperator(node.BoolExpr, context);
  if ('NullTest' in node) return bindNullTest(node.NullTest, context);
  if ('BooleanTest' in node) return bindBooleanTest(node.BooleanTest, context);
  if ('CoalesceExpr' in node) return coalesce(bindAll(node.CoalesceExpr.args, context), place);
  if ('FuncCall' in node) return bindCall(node.FuncCall, () => bindAll(node.FuncCall.args, context), context);
  if ('CaseExpr' in node) return bindCase(node.CaseExpr, context);
  if ('TypeCast' in node) return bindCast(node.TypeCast, context);
  if ('SubLink' in node) return bindSubqueryExpression(node.SubLink, context);
  if (isWordUser(node)) return bindName(['user'], context);
  throw unsupportedNode(context.tokens, node, context.location);
}

function bindAll(nodes: readonly Node[] | undefined, context: Context): readonly Expression[] {
  return (nodes ?? []).map((node) => bindExpression(node, context));
}

function negatedIf(isNegated: boolean, condition: Expression): Expression {
  return isNegated ? not(condition) : condition;
}

function bindColumnReference({ fields }: ColumnRef, context: Context): Expression {
  if (hasStar(fields)) throw unsupported(placeOf(context), '* within an expression');
  return bindName(namesIn(fields), context);
}

function bindName(names: readonly string[], context: Context): Expression {
  return context.scope.resolve(context.tokens.spell(context.location, names), placeOf(context));
}

function bindOperator(node: A_Expr, context: Context): Expression {
  const place = placeOf(context);
  const operator = namesIn(node.name).join('.');
  const bindLeft = (): Expression => bindExpression(node.lexpr!, context);
  const bindRight = (): Expression => bindExpression(node.rexpr!, context);
  const bindList = (): readonly Expression[] => bindAll('List' in node.rexpr! ? node.rexpr.List.items : [], context);
  switch (node.kind) {
    case 'AEXPR_OP':
      if (node.lexpr === undefined) return bindPrefixOperator(operator, node.rexpr!, context);
      return bindInfixOperator(operator, node, context);
    case 'AEXPR_NOT_DISTINCT':
      return comparison('is', bindLeft(), bindRight(), place);
    case 'AEXPR_DISTINCT':
      return not(comparison('is', bindLeft(), bindRight(), place));
    case 'AEXPR_IN':
      return negatedIf(operator === NOT_IN, inList(bindLeft(), bindList(), place));
    case 'AEXPR_LIKE':
      return negatedIf(operator === NOT_LIKE, bindLike(node, context));
    case 'AEXPR_ILIKE':
      return negatedIf(operator === NOT_ILIKE, bindLike(node, context));
    case 'AEXPR_BETWEEN':
    case 'AEXPR_NOT_BETWEEN': {
      const value = bindLeft();
      const [low, high] = bindList();
      return negatedIf(node.kind === 'AEXPR_NOT_BETWEEN', between(value, low!, high!, place));
    }
    case 'AEXPR_SIMILAR':
      throw unsupported(place, 'SIMILAR TO');
    case 'AEXPR_NULLIF':
      return nullif(bindLeft(), bindRight(), place);
    case 'AEXPR_OP_ANY':
      throw unsupported(place, 'ANY');
    case 'AEXPR_OP_ALL':
      throw unsupported(place, 'ALL');
    default:
      throw unsupported(place, operator);
  }
}

/** `-x` becomes `0 - x`, and `+x` becomes `0 + x`. */
function bindPrefixOperator(symbol: string, operand: Node, context: Context): Expression {
  const place = placeOf(context);
  if (!isOneOf(SIGNS, symbol)) throw unknownOperator(symbol, context);
  return arithmetic(symbol, constant(0, 'integer', place), bindExpression(operand, context), place);
}

function bindInfixOperator(symbol: string, { lexpr, rexpr }: A_Expr, context: Context): Expression {
  const place = placeOf(context);
  const operator = standardSpelling(symbol);
  const bind = (operand: Node): Expression => bindExpression(operand, context);
  if (isOneOf(COMPARISONS, operator)) return comparison(operator, bind(lexpr!), bind(rexpr!), place);
  if (isOneOf(ARITHMETIC, operator)) return arithmetic(operator, bind(lexpr!), bind(rexpr!), place);
  if (operator !== '||') throw unknownOperator(symbol, context);
  const operands = [bind(lexpr!), bind(rexpr!)];
  for (const operand of [lexpr!, rexpr!]) checkConcatenated(operand, context);
  return scalar(operator, operands, place);
}

/** PostgreSQL reads `a || b + c` as `a || (b + c)`, and SQLite as `(a || b) + c`. */
function checkConcatenated(operand: Node, { tokens, location }: Context): void {
  if (!('A_Expr' in operand) || operand.A_Expr.kind !== 'AEXPR_OP' || operand.A_Expr.lexpr === undefined) return;
  const symbol = namesIn(operand.A_Expr.name).join('.');
  const inner = locationOf(operand)!;
  if (symbol !== '||' && tokens.haveSameDepth(location, inner))
    throw refusal(tokens.place(inner), `databases disagree on whether ${symbol} or || comes first: add parentheses`);
}

/** SQLite also accepts `==`. */
function standardSpelling(symbol: string): string {
  return symbol === '==' ? '=' : symbol;
}

function isOneOf<A extends string>(operators: readonly A[], symbol: string): symbol is A {
  return operators.some((operator) => operator === symbol);
}

function unknownOperator(symbol: string, context: Context): Error {
  const advice = OPERATORS_WITH_SIGN.includes(symbol) ? 'put a space before the sign' : undefined;
  return unsupported(placeOf(context), `the operator ${standardSpelling(symbol)}`, advice);
}

function bindLike({ kind, lexpr, rexpr }: A_Expr, context: Context): Expression {
  const text = bindExpression(lexpr!, context);
  const [pattern, escape] = bindAll(patternAndEscape(rexpr!), context);
  return like({ text, pattern: pattern!, escape, foldsAllLetters: kind === 'AEXPR_ILIKE' }, placeOf(context));
}

/** The parser turns `pattern escape character` into a call with these two arguments. */
function patternAndEscape(node: Node): readonly Node[] {
  const hasEscape = 'FuncCall' in node && namesIn(node.FuncCall.funcname).join('.') === 'pg_catalog.like_escape';
  return hasEscape ? node.FuncCall.args! : [node];
}

function bindLogicalOperator({ boolop, args }: BoolExpr, context: Context): Expression {
  const operands = bindAll(args, context).map(asCondition);
  return expression({ kind: LOGICAL_OPERATORS[boolop!] }, 'boolean', placeOf(context), operands);
}

function bindNullTest({ arg, nulltesttype }: NullTest, context: Context): Expression {
  return negatedIf(nulltesttype === 'IS_NOT_NULL', isNull(bindExpression(arg!, context), placeOf(context)));
}

function bindBooleanTest({ arg, booltesttype = 'IS_TRUE' }: BooleanTest, context: Context): Expression {
  const { truth, isNegated } = BOOLEAN_TESTS[booltesttype];
  const condition = asCondition(bindExpression(arg!, context));
  return negatedIf(isNegated, hasTruthValue(condition, truth, placeOf(context)));
}

/** `case x when a` becomes `case when x = a`. */
function bindCase({ arg, args, defresult }: CaseExpr, context: Context): Expression {
  const place = placeOf(context);
  const bind = (node: Node): Expression => bindExpression(node, context);
  const subject = arg && bind(arg);
  const branches = args!.map((node) => (node as { CaseWhen: CaseWhen }).CaseWhen);
  const conditions = branches.map(({ expr }) =>
    subject === undefined ? asCondition(bind(expr!)) : comparison('=', subject, bind(expr!), place),
  );
  const results = branches.map(({ result }) => bind(result!));
  const otherwise = defresult === undefined ? constant(null, 'null', place) : bind(defresult);
  return caseWhen(conditions, [...results, otherwise], place);
}

function bindCast({ arg, typeName }: TypeCast, context: Context): Expression {
  return cast(bindExpression(arg!, context), castTypeOf(typeName!, context), placeOf(context));
}

function bindSubqueryExpression({ subLinkType, testexpr, operName, subselect }: SubLink, context: Context): Expression {
  const place = placeOf(context);
  const bindSelect = (): Select =>
    context.bindSubquery('SelectStmt' in subselect! ? subselect.SelectStmt : {}, context);
  switch (subLinkType) {
    case 'EXISTS_SUBLINK':
      return expression({ kind: 'exists', select: bindSelect() }, 'boolean', place);
    case 'ANY_SUBLINK':
      // The parser gives `in` as an `any` without an operator.
      if (operName !== undefined) throw unsupported(place, 'ANY');
      return inSelect(bindExpression(testexpr!, context), bindSelect(), place);
    case 'ALL_SUBLINK':
      throw unsupported(place, 'ALL');
    case 'ARRAY_SUBLINK':
      throw unsupported(place, 'ARRAY');
    default:
      return scalarSelect(bindSelect(), place);
  }
}
