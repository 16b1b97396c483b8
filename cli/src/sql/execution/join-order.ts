// Plans the join of a `select` as nested loops. It tries each table as the outermost loop, and then keeps adding the
// table that costs least, preferring one that is found by equality. The cheapest of these orders is the plan.
//
// Callers must give the conditions split at `and`, and the `on` of a left join must read no later table of `from`.
//
// They can rely on:
// - Every table has one loop. The right side of a left join is never the first, and comes after all tables that its
//   `on` reads.
// - Every condition is tested as early as it can be: before the loops if it reads no table of this `select`, by the
//   access path if it reads one table and nothing else, and otherwise in the loop of the last table that it reads.
// - The `on` of a left join stays with its table, and decides which rows match. Other conditions on that table are
//   filters, which also see its null-extended rows.
// - The estimates decide only the work, and the order of rows where `order by` leaves it open. Planning reads no rows.
import { sourcesIn, type Expression, type Select, type Source } from '../statement.js';
import { stepsPerRowOf } from './budget.js';
import type { Execution } from './execution.js';
import { TableAccess, type AccessPath } from './table-access.js';

export interface JoinPlan {
  /** The conditions that read none of the tables. They are tested once, before the loops. */
  readonly oneTimeFilters: readonly Expression[];
  /** The outermost first. */
  readonly loops: readonly Loop[];
  /** The number of leading sort keys that the rows are sorted by. */
  readonly presortedKeys: number;
  /** The steps of work that one row counts for. */
  readonly stepsPerRow: number;
}

/** The loop over one table. */
export interface Loop {
  readonly source: Source;
  readonly path: AccessPath;
  readonly isLeftJoin: boolean;
  /** The conditions of a left join, apart from the table's own. Empty for an inner join. */
  readonly on: readonly Expression[];
  /** The conditions that a row must meet to be passed on, also if it is null-extended. */
  readonly filters: readonly Expression[];
}

interface Conjunct {
  readonly expression: Expression;
  /** The tables of this `select` that it reads. */
  readonly sources: readonly Source[];
  /** The table that it reads, if it reads only one, and no outer reference. */
  readonly onlySource: Source | undefined;
}

/** A table with its conditions, which are the same in every order. */
interface Table {
  readonly source: Source;
  /** Tests the table's own conditions. */
  readonly access: TableAccess;
  readonly isLeftJoin: boolean;
  /** The conditions of a left join, apart from the table's own. Empty for an inner join. */
  readonly on: readonly Conjunct[];
  /** The remaining conditions that read this table. It tests those for which it is the last table in the order. */
  readonly filters: readonly Conjunct[];
}

/** One order of the tables. */
interface Candidate {
  readonly loops: readonly Loop[];
  readonly presortedKeys: number;
  readonly cost: number;
}

export function planJoin(select: Select, execution: Execution): JoinPlan {
  const stepsPerRow = stepsPerRowOf(select);
  const { conditions, leftJoins } = reduceOuterJoins(select);
  const where = conditions.map((condition) => conjunctOf(condition, select));
  const tables = select.sources.map((source): Table => {
    const leftJoinOn = leftJoins.get(source)?.map((condition) => conjunctOf(condition, select));
    const { own, ...others } = distributeConditions(source, where, leftJoinOn);
    const access = new TableAccess(source, expressionsOf(own), stepsPerRow, execution);
    return { source, access, isLeftJoin: leftJoins.has(source), ...others };
  });
  const candidates = tables
    .filter(({ isLeftJoin }) => !isLeftJoin)
    .map((first) => applyLimit(select, first.access, greedyOrder(first, tables)));
  const oneTimeFilters = expressionsOf(where.filter(({ sources }) => sources.length === 0));
  if (tables.length === 0) return { oneTimeFilters, loops: [], presortedKeys: 0, stepsPerRow };
  const { loops, presortedKeys } = cheapest(candidates, ({ cost }) => cost);
  return { oneTimeFilters, loops, presortedKeys, stepsPerRow };
}

function conjunctOf(expression: Expression, select: Select): Conjunct {
  const withOuter = [...sourcesIn(expression)];
  const sources = withOuter.filter((source) => select.sources.includes(source));
  return { expression, sources, onlySource: withOuter.length === 1 ? sources[0] : undefined };
}

function expressionsOf(conjuncts: readonly Conjunct[]): readonly Expression[] {
  return conjuncts.map(({ expression }) => expression);
}

/** Sorts the conditions of a table by where they are tested. Its own are those that it can test while it is read. */
function distributeConditions(
  source: Source,
  where: readonly Conjunct[],
  leftJoinOn: readonly Conjunct[] | undefined,
): Readonly<Record<'own' | 'on' | 'filters', readonly Conjunct[]>> {
  const isOwn = ({ onlySource }: Conjunct): boolean => onlySource === source;
  const isShared = (conjunct: Conjunct): boolean => !isOwn(conjunct);
  const onTable = where.filter(({ sources }) => sources.includes(source));
  if (leftJoinOn === undefined) return { own: onTable.filter(isOwn), on: [], filters: onTable.filter(isShared) };
  return { own: leftJoinOn.filter(isOwn), on: leftJoinOn.filter(isShared), filters: onTable };
}

function greedyOrder(first: Table, tables: readonly Table[]): readonly Loop[] {
  const outermost = loopOver(first, []);
  const loops = [outermost];
  let outerRows = outermost.path.rowsPerScan;
  while (loops.length < tables.length) {
    const placed = loops.map(({ source }) => source);
    const possible = tables.filter((table) => canBeNext(table, placed)).map((table) => loopOver(table, placed));
    const next = bestNextLoop(possible, outerRows);
    loops.push(next);
    outerRows *= rowsPerOuterRow(next);
  }
  return loops;
}

function canBeNext({ source, on }: Table, placed: readonly Source[]): boolean {
  return !placed.includes(source) && on.every((conjunct) => canBeTested(conjunct, source, placed));
}

function canBeTested({ sources }: Conjunct, next: Source, placed: readonly Source[]): boolean {
  return sources.every((source) => source === next || placed.includes(source));
}

/** A table that is joined by equality is preferred at any cost, because another may multiply the rows. */
function bestNextLoop(possible: readonly Loop[], outerRows: number): Loop {
  const keyed = possible.filter(({ path }) => path.isKeyed);
  const costOf = ({ path }: Loop): number => path.startupCost + outerRows * (path.costPerScan + path.rowsPerScan);
  return cheapest(keyed.length > 0 ? keyed : possible, costOf);
}

function loopOver(table: Table, placed: readonly Source[]): Loop {
  const { source, access, isLeftJoin } = table;
  const on = expressionsOf(table.on);
  const filters = expressionsOf(table.filters.filter((conjunct) => canBeTested(conjunct, source, placed)));
  // A left join must not skip rows by its filters: it would then null-extend a row that has a match.
  return { source, path: access.joinPath(isLeftJoin ? on : filters), isLeftJoin, on, filters };
}

/** Estimates the cost of an order. With a limit, it changes the outermost loop to read only a part of its table. */
function applyLimit(select: Select, outermostTable: TableAccess, loops: readonly Loop[]): Candidate {
  const [outermost, ...inner] = loops as [Loop, ...Loop[]];
  const withPath = (path: AccessPath): readonly Loop[] => [{ ...outermost, path }, ...inner];
  const { cost, rows } = estimate(loops);
  const unchanged = { loops, presortedKeys: 0, cost };
  const wantedRows = select.offset + select.limit;
  // A group needs all its rows. Filters of the outermost loop have outer references, which its path may look up.
  if (wantedRows === Infinity || select.groupBy !== undefined || outermost.filters.length > 0) return unchanged;

  if (select.orderBy.length === 0) {
    const returnsEachRow = inner.length === 0 && !select.isDistinct;
    return returnsEachRow ? { ...unchanged, loops: withPath(outermostTable.materializedPath(wantedRows)) } : unchanged;
  }

  const ordered = outermostTable.orderedPath(select.orderBy, wantedRows);
  if (ordered === undefined) return unchanged;
  const shareRead = Math.min(1, wantedRows / Math.max(1, rows));
  const partlyRead = estimate(withPath({ ...ordered, rowsPerScan: ordered.rowsPerScan * shareRead }));
  return { loops: withPath(ordered), presortedKeys: ordered.presortedKeys, cost: partlyRead.cost };
}

function estimate(loops: readonly Loop[]): { readonly cost: number; readonly rows: number } {
  let cost = 0;
  let rows = 1;
  for (const loop of loops) {
    cost += loop.path.startupCost + rows * loop.path.costPerScan;
    // An estimate below one row must not make a cross join look cheap.
    rows = Math.max(1, rows * rowsPerOuterRow(loop));
  }
  return { cost, rows };
}

function rowsPerOuterRow({ path, isLeftJoin }: Loop): number {
  return isLeftJoin ? Math.max(1, path.rowsPerScan) : path.rowsPerScan;
}

/** The first of the choices with the lowest cost. There must be one. */
function cheapest<A>(choices: readonly A[], costOf: (choice: A) => number): A {
  return choices.reduce((best, choice) => (costOf(choice) < costOf(best) ? choice : best));
}

/**
 * Turns a left join into an inner join if a condition rejects the null-extended rows that it adds. The result is the
 * same, and its table can then come anywhere in the order.
 */
function reduceOuterJoins(select: Select): Pick<Select, 'conditions' | 'leftJoins'> {
  const conditions = [...select.conditions];
  const leftJoins = new Map(select.leftJoins);
  // From the last to the first, because the `on` of a reduced join may reject the null-extended rows of an earlier one.
  for (const [source, on] of [...leftJoins].reverse()) {
    if (!conditions.some((condition) => isStrictIn(condition, source))) continue;
    leftJoins.delete(source);
    conditions.push(...on);
  }
  return { conditions, leftJoins };
}

/** True if the expression is null whenever all columns of the source are. False if that is not certain. */
function isStrictIn(expression: Expression, source: Source): boolean {
  const isStrict = (operand: Expression): boolean => isStrictIn(operand, source);
  switch (expression.kind) {
    case 'column':
      return expression.source === source;
    case 'comparison':
      return expression.operator !== 'is' && expression.operands.some(isStrict);
    case 'arithmetic':
    case 'cast':
    case 'function':
    case 'like':
    case 'not':
      return expression.operands.some(isStrict);
    case 'in':
      return isStrict(expression.operands[0]!);
    default:
      return false;
  }
}
