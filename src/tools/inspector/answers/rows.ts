import type { ShownRow } from '../answers.js';
import { conditionAsked } from '../condition.js';
import { offsetAsked, tableName, type Answer } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';
import { CELL, differentNames, keyToText, shownFields } from '../shown.js';
import { readAt, tableIn, type AnyTable, type Row } from '../source.js';
import { WorkLimit } from '../work-limit.js';
import { linkFinder } from './links.js';
import { findRows, type Search } from './row-search.js';
import { sortedRows } from './sorted-rows.js';
import { ignoreStale } from './up-to-date.js';

/** The maximum number of rows in an answer. */
const ROWS_MAX = 200;

/** Rows of a table, filtered and sorted, with what has changed since another moment. */
export const rowsAnswer: Answer<'rows'> = async (inspected, parameters) => {
  const { source } = inspected;
  const name = tableName(inspected, parameters);
  const sort = parameters.text('sort');
  const search: Search = {
    index: parameters.text('index') ?? 'primaryKey',
    reverse: parameters.flag('reverse'),
    condition: parameters.flag('where') ? await conditionAsked(source, name, parameters) : undefined,
    limit: parameters.count('limit', 100, ROWS_MAX),
    after: parameters.text('after'),
  };
  if (search.limit === 0) throw new RequestProblem(400, 'limit must be at least 1');
  const offset = offsetAsked(inspected, parameters);
  const { rows, next, searched, size, keyFields } = await readAt(source, offset, async (moment) => {
    const table = tableIn(moment, name);
    // Reading the size loads the table. Do that before the search's time limit starts.
    const facts = { size: table.size, keyFields: table.explain('primaryKey').order };
    const work = new WorkLimit();
    const found = await (sort === undefined
      ? findRows(moment, table, search, work)
      : sortedRows(moment, table, { ...search, sort, beyond: parameters.text('beyond') }, work));
    return { ...found, ...facts };
  });
  const since = parameters.count('since', undefined);
  const isReadable = since !== undefined && since >= source.retainedFrom - 1 && since <= source.head;
  const linksOf = await linkFinder(source, name);
  const show = (earlier: AnyTable | undefined): readonly ShownRow[] =>
    rows.map(({ row, position }) => ({
      ...shownRow(row, keyFields, earlier),
      ...linksOf(row),
      ...(position !== undefined && { position }),
    }));
  const compared = isReadable
    ? await readAt(source, since, (before) => show(tableIn(before, name))).catch(ignoreStale)
    : undefined;
  return {
    offset,
    size,
    rows: compared ?? show(undefined),
    ...(next !== undefined && { next }),
    searched,
  };
};

function shownRow(row: Row, keyFields: readonly string[], earlier: AnyTable | undefined): ShownRow {
  const parts = keyFields.map((field) => row[field]);
  const shown = { key: keyToText(parts), fields: shownFields(row, CELL) };
  if (earlier === undefined) return shown;
  const before = earlier.get(keyArgument(earlier, parts));
  if (before === undefined) return { ...shown, changed: 'new' };
  const changed = before === row ? [] : differentNames(before, row);
  return changed.length === 0 ? shown : { ...shown, changed };
}

/** Converts key parts to the argument of `get`. A table whose key is defined as a single field refuses lists. */
export function keyArgument(table: AnyTable, parts: readonly unknown[]): unknown {
  if (parts.length !== 1) return parts;
  try {
    table.get(parts);
    return parts;
  } catch {
    return parts[0];
  }
}
