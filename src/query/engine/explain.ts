import { show } from '../../platform/errors.js';
import type { Selection } from '../checked-query.js';
import { linksOf } from './condition.js';
import { missingIndex } from './missing-index.js';
import type { Plan, Read } from './plan-types.js';
import { planRead } from './planner.js';
import { firstOf } from './read.js';
import { readerOf } from './run.js';
import { readOf } from './selection.js';

/** The plan of a selection, a step in each line. The steps of related rows are indented. */
export function explain(view: object, selection: Selection, label = ''): readonly string[] {
  const { group, limit } = selection;
  const columns = group === undefined ? [] : [...group.keys, ...group.measures];
  const steps = [
    ...columns.flatMap(
      ({ name, column }) => column?.via.flatMap((link) => explainRead(view, firstOf(link), `${name}: `)) ?? [],
    ),
    ...(group?.keys.length ? [`group by ${group.keys.map(({ name }) => name).join(', ')}`] : []),
    ...(limit === Infinity || selection.one ? [] : [`limit ${limit}`]),
    ...selection.with.flatMap((included) => explain(view, included, `with ${included.name}: `)),
  ];
  return [...explainRead(view, readOf(selection), label), ...steps.map(indent)];
}

function explainRead(view: object, read: Read, label: string): readonly string[] {
  const plan = planRead(view, read);
  const missing = missingIndex(read, plan, readerOf(view, read.table).statistics);
  const unsorted = plan.kind === 'scan' && plan.isUnique && plan.prefixes.length === 1 ? [] : (read.order ?? []);
  const isSorted = unsorted.length <= (plan.kind === 'scan' ? plan.sorted.length : 0);
  const [first, ...rest] = explainPlan(view, read, plan);
  const steps = [
    ...linksOf(read.where).flatMap((link) =>
      plan.kind === 'join' && plan.link === link ? [] : explainRead(view, firstOf(link), 'test '),
    ),
    ...(isSorted
      ? []
      : [`sort by ${unsorted.map((one) => one.path.join('.') + (one.descending ? ' desc' : '')).join(', ')}`]),
    ...(missing === undefined ? [] : [`missing index on ${read.table}: ${missing}`]),
  ];
  return [`${label}${read.table}: ${first}`, ...rest, ...steps.map(indent)];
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
    case 'scan': {
      const { index, prefixes, bounds, isUnique, reverse, rows } = plan;
      const parts = [
        ...(prefixes[0] ?? []).map((part) => ('at' in part ? `${read.key[part.at]} = ?` : show(part.value))),
        ...Object.entries(bounds).map(([kind, value]) => `${kind} ${show(value)}`),
      ];
      const range = parts.length === 0 ? '' : ` [${parts.join(', ')}]`;
      const more = prefixes.length > 1 ? ` and ${prefixes.length - 1} more` : '';
      const count = isUnique || read.key.length > 0 ? '' : `, ${rows} entries`;
      return [`${isUnique ? 'look up' : 'scan'} ${index}${range}${more}${reverse ? ' in reverse' : ''}${count}`];
    }
  }
}

function indent(line: string): string {
  return `  ${line}`;
}
