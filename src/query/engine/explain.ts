import { show } from '../../platform/errors.js';
import type { Column, Grouping, OrderTerm, Selection } from '../checked-query.js';
import { linksOf } from './condition.js';
import { compilePlanner } from './index-measures.js';
import { isSingleLookup, sortedTermsOf, type Scan } from './index-scan.js';
import { missingIndex } from './missing-index.js';
import type { IndexScan, Plan, Read } from './plan-types.js';
import { planRead } from './planner.js';
import { existenceRead } from './read.js';
import { readerOf } from './run.js';
import { readOf } from './selection.js';
import { isRelatedOrder } from './sort-key.js';

/** The plan of a selection, a step in each line. The steps of related rows are indented. */
export function explain(view: object, selection: Selection, label = ''): readonly string[] {
  const { group, order, offset = 0, limit, one } = selection;
  const fromIndexes = group && explainIndexMeasures(view, selection, group);
  if (fromIndexes !== undefined) return [`${label}${selection.table}: from indexes`, ...fromIndexes.map(indent)];
  const steps = group === undefined ? [] : explainGrouping(view, group);
  if (isRelatedOrder(order)) steps.push(...explainRelatedOrder(view, order));
  if (offset > 0) steps.push(`offset ${offset}`);
  if (limit !== Infinity && !one) steps.push(`limit ${limit}`);
  for (const included of selection.with) steps.push(...explain(view, included, `with ${included.name}: `));
  return [...explainRead(view, readOf(selection), label), ...steps.map(indent)];
}

/** Explains measures that are computed from indexes alone. Returns undefined if the rows must be read. */
function explainIndexMeasures(view: object, selection: Selection, group: Grouping): string[] | undefined {
  return compilePlanner(
    selection,
    group,
  )(view)?.map(({ ranges }, i) => {
    const { name, kind } = group.measures[i]!;
    if (ranges === undefined) return `${name}: size of the table`;
    return `${name}: ${kind} in ${explainRanges(selection, ranges.scan)}`;
  });
}

function explainGrouping(view: object, { keys, measures }: Grouping): string[] {
  const steps = [...keys, ...measures].flatMap(({ name, column }) => explainColumn(view, name, column));
  const names = keys.map(({ name, by }) => (by === undefined ? name : `${name} (${by})`));
  if (keys.length > 0) steps.push(`group by ${names.join(', ')}`);
  return steps;
}

function explainRelatedOrder(view: object, order: readonly OrderTerm[]): readonly string[] {
  return [...order.flatMap(({ path, column }) => explainColumn(view, path[0]!, column)), explainSort(order)];
}

function explainColumn(view: object, name: string, column: Column | undefined): readonly string[] {
  return column?.via.flatMap((link) => explainRead(view, existenceRead(link), `${name}: `)) ?? [];
}

function explainRead(view: object, read: Read, label: string): readonly string[] {
  const { table, where, order = [] } = read;
  const plan = planRead(view, read);
  const [heading, ...details] = explainPlan(view, read, plan);
  // The plan of a join already shows the link that it starts from.
  const tested = linksOf(where).filter((link) => plan.kind !== 'join' || plan.link !== link);
  const steps = tested.flatMap((link) => explainRead(view, existenceRead(link), 'test '));
  const needsSort = sortedTermsOf(plan) < order.length && !isSingleLookup(plan);
  if (needsSort) steps.push(explainSort(order));
  const missing = missingIndex(read, plan, readerOf(view, table).statistics);
  if (missing !== undefined) steps.push(`missing index on ${table}: ${missing}`);
  return [`${label}${table}: ${heading}`, ...details, ...steps.map(indent)];
}

function explainSort(order: readonly OrderTerm[]): string {
  const terms = order.map(({ path, descending }) => path.join('.') + (descending ? ' desc' : ''));
  return `sort by ${terms.join(', ')}`;
}

function explainPlan(view: object, read: Read, plan: Plan): readonly string[] {
  switch (plan.kind) {
    case 'hash':
      return [`read once, and hash by ${read.key.join(', ')}`];
    case 'union':
      return ['union', ...plan.of.flatMap((branch) => explainPlan(view, read, branch)).map(indent)];
    case 'join': {
      const { table, where, from } = plan.link;
      const related = explainRead(view, { table, where, key: [] }, 'start from ');
      return [...explainPlan(view, { ...read, key: from }, plan.lookup), ...related.map(indent)];
    }
    case 'scan':
      return [explainScan(read, plan)];
  }
}

function explainScan(read: Read, scan: IndexScan): string {
  const { isUnique, reverse, rows } = scan;
  let text = `${isUnique ? 'look up' : 'scan'} ${explainRanges(read, scan)}`;
  if (reverse) text += ' in reverse';
  const isCounted = !isUnique && read.key.length === 0;
  return isCounted ? `${text}, ${rows} entries` : text;
}

function explainRanges({ key }: Read, { index, prefixes, bounds }: Scan): string {
  const [firstPrefix = []] = prefixes;
  const range = [
    ...firstPrefix.map((part) => ('at' in part ? `${key[part.at]} = ?` : show(part.value))),
    ...Object.entries(bounds).map(([kind, value]) => `${kind} ${show(value)}`),
  ];
  let text = index;
  if (range.length > 0) text += ` [${range.join(', ')}]`;
  if (prefixes.length > 1) text += ` and ${prefixes.length - 1} more`;
  return text;
}

function indent(line: string): string {
  return `  ${line}`;
}
