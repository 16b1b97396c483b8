import { conjunctsOf, sourcesIn, type Expression, type Select, type Source } from '../statement.js';
import type { Execution } from './execution.js';
import { TableAccess, type Access } from './table-access.js';

/** One table of a join. */
export interface Step {
  readonly source: Source;
  readonly access: Access;
  /** For a left join: the conditions of `on` that the access leaves open. */
  readonly on: readonly Expression[] | undefined;
  /** The conditions that can be tested from this table on. */
  readonly filters: readonly Expression[];
}

export interface JoinPlan {
  /** The conditions that read none of the tables. */
  readonly preconditions: readonly Expression[];
  readonly steps: readonly Step[];
  /** The number of leading terms of `order by` that the rows come sorted by. */
  readonly sortedTerms: number;
  /** The steps of work that one row counts for. */
  readonly rowSteps: number;
}

/** A condition with the tables of this `select` that it reads. */
interface Conjunct {
  readonly expression: Expression;
  readonly sources: readonly Source[];
  /** True if it reads exactly one table, and none of an enclosing query. */
  readonly isLocal: boolean;
}

interface Table {
  readonly source: Source;
  readonly access: TableAccess;
  readonly on: readonly Conjunct[] | undefined;
}

/** Parts of expressions that count as one step for each row. */
const PARTS_PER_STEP = 25;

/** Orders the tables of a `select`. It tries each as the first, and then always adds the one that costs least. */
export function planJoins(select: Select, execution: Execution): JoinPlan {
  const rowSteps = Math.max(1, workOf(select) / PARTS_PER_STEP);
  const { conditions, leftJoins } = withoutNeedlessLeftJoins(select);
  const all = conditions.map((condition) => conjunctOf(condition, select));
  const isOwn = ({ isLocal, sources }: Conjunct, source: Source): boolean => isLocal && sources[0] === source;
  const tables = select.sources.map((source): Table => {
    const on = leftJoins.get(source)?.map((condition) => conjunctOf(condition, select));
    const own = (on ?? all).filter((conjunct) => isOwn(conjunct, source)).map(({ expression }) => expression);
    const access = new TableAccess(source, own, rowSteps, execution);
    return { source, access, on: on?.filter((conjunct) => !isOwn(conjunct, source)) };
  });
  const shared = all.filter(({ isLocal, sources }) => !isLocal || leftJoins.has(sources[0]!));
  const plans = tables
    .filter(({ on }) => on === undefined)
    .map((first) => withShortcut(select, first, orderFrom(first, tables, shared)));
  const [best] = plans.sort((a, b) => a.cost - b.cost);
  const preconditions = all.filter(({ sources }) => sources.length === 0).map(({ expression }) => expression);
  return { preconditions, steps: best?.steps ?? [], sortedTerms: best?.sortedTerms ?? 0, rowSteps };
}

function orderFrom(first: Table, tables: readonly Table[], shared: readonly Conjunct[]): readonly Step[] {
  const steps = [stepOf(first, [], shared)];
  let { rows } = steps[0]!.access;
  while (steps.length < tables.length) {
    const placed = steps.map(({ source }) => source);
    const costOf = ({ access }: Step): number => access.setup + rows * (access.cost + access.rows);
    const [next] = tables
      .filter(({ source, on = [] }) => !placed.includes(source) && on.every((one) => isReady(one, source, placed)))
      .map((table) => stepOf(table, placed, shared))
      .sort((a, b) => Number(b.access.isKeyed) - Number(a.access.isKeyed) || costOf(a) - costOf(b));
    steps.push(next!);
    rows *= fanOut(next!);
  }
  return steps;
}

function stepOf({ source, access, on }: Table, placed: readonly Source[], shared: readonly Conjunct[]): Step {
  const filters = shared
    .filter((conjunct) => conjunct.sources.includes(source) && isReady(conjunct, source, placed))
    .map(({ expression }) => expression);
  const open = on?.map(({ expression }) => expression);
  return { source, access: access.joinedBy(open ?? filters), on: open, filters };
}

function isReady({ sources }: Conjunct, next: Source, placed: readonly Source[]): boolean {
  return sources.every((source) => source === next || placed.includes(source));
}

/** Estimates the cost of an order. With a limit, the first table may be read only in part. */
function withShortcut(
  select: Select,
  first: Table,
  steps: readonly Step[],
): { readonly steps: readonly Step[]; readonly sortedTerms: number; readonly cost: number } {
  const [head, ...rest] = steps as [Step, ...Step[]];
  const wanted = select.offset + select.limit;
  const whole = { steps, sortedTerms: 0, cost: estimate(steps).cost };
  if (wanted === Infinity || select.groupBy !== undefined || head.filters.length > 0) return whole;
  if (select.orderBy.length === 0) {
    if (rest.length > 0 || select.isDistinct) return whole;
    return { ...whole, steps: [{ ...head, access: first.access.all(wanted) }] };
  }
  const access = first.access.ordered(select.orderBy, wanted);
  if (access === undefined) return whole;
  const share = Math.min(1, wanted / Math.max(1, estimate(steps).rows));
  const { cost } = estimate([{ ...head, access: { ...access, rows: access.rows * share } }, ...rest]);
  return { steps: [{ ...head, access }, ...rest], sortedTerms: access.terms, cost };
}

function estimate(steps: readonly Step[]): { readonly cost: number; readonly rows: number } {
  let cost = 0;
  let rows = 1;
  for (const step of steps) {
    cost += step.access.setup + rows * step.access.cost;
    // A low estimate must not make a product of tables look cheap.
    rows = Math.max(1, rows * fanOut(step));
  }
  return { cost, rows };
}

function fanOut({ access, on }: Step): number {
  return on === undefined ? access.rows : Math.max(1, access.rows);
}

function conjunctOf(expression: Expression, select: Select): Conjunct {
  const all = [...sourcesIn(expression)];
  const sources = all.filter((source) => select.sources.includes(source));
  return { expression, sources, isLocal: all.length === 1 && sources.length === 1 };
}

/** A left join is an inner join if a condition rejects the rows of nulls that it adds. Its table can then lead. */
function withoutNeedlessLeftJoins(select: Select): Pick<Select, 'conditions' | 'leftJoins'> {
  const conditions = [...select.conditions];
  const leftJoins = new Map(select.leftJoins);
  for (const [source, on] of [...leftJoins].reverse()) {
    if (!conditions.some((condition) => isNullWithout(condition, source))) continue;
    leftJoins.delete(source);
    conditions.push(...on.flatMap(conjunctsOf));
  }
  return { conditions, leftJoins };
}

/** True if the expression is null whenever the source has no row. */
function isNullWithout(expression: Expression, source: Source): boolean {
  const isNull = (operand: Expression): boolean => isNullWithout(operand, source);
  switch (expression.kind) {
    case 'column':
      return expression.source === source;
    case 'comparison':
      return expression.operator !== 'is' && expression.operands.some(isNull);
    case 'arithmetic':
    case 'like':
    case 'not':
      return expression.operands.some(isNull);
    case 'in':
      return isNull(expression.operands[0]!);
    default:
      return false;
  }
}

/** The parts that are evaluated for a row. The constants of `in` are a set, and a subquery counts its own work. */
function workOf({ conditions, leftJoins, groupBy = [], outputs, orderBy, having }: Select): number {
  const partsOf = ({ kind, operands }: Expression): number =>
    operands.reduce((sum, one) => sum + (kind === 'in' && one.kind === 'constant' ? 0 : partsOf(one)), 1);
  const results = [...outputs, ...orderBy].map(({ expression }) => expression);
  const all = [conditions, ...leftJoins.values(), groupBy, results, having ?? []].flat();
  return all.reduce((sum, one) => sum + partsOf(one), 0);
}
