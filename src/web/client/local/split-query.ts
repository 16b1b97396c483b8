// A server sends a query with related groups as a result, which commands cannot change. So the client asks for two
// ordinary queries instead: one for the rows, and one for the groups with the keys that they belong to. They share a
// stream, so both are always of the same state.

import { plainToJson } from '../../../core/facade.js';
import { selectionOf, type Included, type Query, type QueryData, type Selection } from '../../../query/facade.js';
import { isServedAsRows } from '../../protocol/served-form.js';
import { cached } from './coverage.js';

type Part = Pick<Query, 'key' | 'data'>;

export interface SplitQuery {
  /** The query without its related groups. */
  readonly rows: Part & { readonly selection: Selection };
  /** The related groups, within rows that have only the fields which lead to them. */
  readonly groups: Part;
}

type Options = Omit<QueryData, 'from'>;

/** Undefined if the query has no related groups, or if its rows would be served as a result anyway. */
export const splitQuery = cached((query: Query): SplitQuery | undefined => {
  const whole = selectionOf(query)!;
  if (!hasGroups(whole) || replacesKey(whole)) return undefined;
  const selection = withoutGroups(whole);
  if (!isServedAsRows(selection)) return undefined;
  const part = (options: Options): Part => {
    const data = { ...options, from: query.data.from };
    return { key: plainToJson(data), data };
  };
  return { rows: { ...part(rowOptions(whole, query.data)), selection }, groups: part(groupOptions(whole, query.data)) };
});

export function hasGroups({ group, with: included }: Selection): boolean {
  return group !== undefined || included.some(hasGroups);
}

/** The parts of a selection that have groups or measures. */
export function groupedParts(selection: Selection): readonly Selection[] {
  return isRows(selection) ? selection.with.flatMap(groupedParts) : [selection];
}

function isRows({ group }: Selection): boolean {
  return group === undefined;
}

function withoutGroups<S extends Selection>(selection: S): S {
  return { ...selection, with: selection.with.filter(isRows).map(withoutGroups) };
}

function rowOptions(selection: Selection, { with: related = {}, ...own }: Options): Options {
  const kept = selection.with.filter(isRows);
  return kept.length === 0 ? own : { ...own, with: mapRelated(kept, related, rowOptions) };
}

function groupOptions(selection: Selection, options: Options): Options {
  if (!isRows(selection)) return options;
  const related = mapRelated(selection.with.filter(hasGroups), options.with!, groupOptions);
  return { ...options, select: keyFields(selection), with: related };
}

function mapRelated(
  included: readonly Included[],
  related: NonNullable<Options['with']>,
  map: (selection: Selection, options: Options) => Options,
): NonNullable<Options['with']> {
  return Object.fromEntries(
    included.map((one) => {
      const options = related[one.name]!;
      return [one.name, options === true ? options : map(one, options)];
    }),
  );
}

/** The fields of a row that its related groups are found by. */
function keyFields({ with: included }: Selection): string[] {
  return [...new Set(included.flatMap((one) => (isRows(one) ? [] : one.from)))];
}

/** True if a relation with groups has the same name as a join field, and so would overwrite it in the result. */
function replacesKey(selection: Selection): boolean {
  const fields = keyFields(selection);
  return selection.with.filter(hasGroups).some((one) => fields.includes(one.name) || replacesKey(one));
}
