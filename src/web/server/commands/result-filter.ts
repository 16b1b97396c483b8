import { isPlainObject, readStale, type Warn } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import type { Refusal } from '../../../features/sessions/outcomes.js';
import type { Path } from '../../../query/facade.js';
import type { HiddenField, Policy, Row } from '../access/policy.js';
import { withoutPath } from '../access/rights.js';
import { formsOf, likeliestTables, type FindRows } from '../access/row-likeness.js';
import type { AnyServeOptions } from '../options.js';
import type { ServedStore } from '../resources/store-states.js';

/**
 * Returns what the caller gets of a command's result, or of the data of its rejection. It does not modify them.
 *
 * @param tx the command's transaction, if it is still open
 */
export type FilterResult = (value: unknown, tx?: object) => unknown;

export type ResultFilters = (command: string, user: User, store: ServedStore) => FilterResult;

/** Implements `hideInResults`. Undefined if results need neither filtering nor checking. */
export function resultFilters(policy: Policy, options: AnyServeOptions, warn: Warn): ResultFilters | undefined {
  const { hideInResults, access = {} } = options;
  if (hideInResults === false || Object.values(access).every((rule) => rule!.hide === undefined)) return undefined;
  const forms = formsOf(policy.allTables);

  /** Where an object has a hidden field; undefined if it lacks it. */
  function pathIn(object: Row, { table, path }: HiddenField, find: FindRows): Path | undefined {
    if (withoutPath(object, path) !== object && likeliestTables(object, path[0]!, forms, find).includes(table))
      return path;
    if (path.length === 1) return undefined;
    // A row that a `topN` nests can come alone, and cannot be told from the row of its source.
    return pathIn(object, { table: policy.allTables.get(table)!.nests!.table, path: path.slice(1) }, find);
  }

  function strip(value: unknown, user: User, find: FindRows, onFound?: (found: HiddenField) => void): unknown {
    let hidden: readonly HiddenField[] | undefined;
    return withoutFields(value, (object) => {
      hidden ??= policy.hiddenFields(user);
      return hidden.reduce((rest, field) => {
        const path = pathIn(object, field, find);
        if (path === undefined) return rest;
        onFound?.(field);
        return withoutPath(rest, path);
      }, object);
    });
  }

  if (hideInResults) return (_, user, store) => (value, tx) => strip(value, user, finder(store, tx));
  return (command, user, store) => (value, tx) => {
    const path = `commands.${command}`;
    try {
      strip(value, user, finder(store, tx), (found) =>
        warn('HiddenFieldReturned', { table: found.table, path }, () => messageOf(command, found)),
      );
    } catch {
      // Ignore a failing rule, so that the command still gets its answer. Reading the table reports the error.
    }
    return value;
  };
}

/** Looks up a row both before the open transaction (in the store) and within it (in `tx`). */
function finder(store: ServedStore, tx: object | undefined): FindRows {
  return (table, key) => {
    const rowIn = (view: object) => (Reflect.get(view, table) as { get(key: unknown): Row | undefined }).get(key);
    return [store.read(rowIn), tx && readStale(tx, () => rowIn(tx))];
  };
}

export function filterRefusal(refusal: Refusal, filter: FilterResult | undefined): Refusal {
  return filter === undefined || refusal.data === undefined ? refusal : { ...refusal, data: filter(refusal.data) };
}

function messageOf(command: string, { table, path }: HiddenField): string {
  const field = path.join('.');
  return (
    `the command ${command} has sent a row of ${table} to a user from whom its field ${field} is hidden: pass ` +
    '`hideInResults: true` to serve to remove such fields, or `false` if users may get them'
  );
}

/** Copies data with only the fields that `visibleOf` leaves in each of its objects. */
function withoutFields(data: unknown, visibleOf: (object: Row) => Row): unknown {
  if (typeof data !== 'object') return data;
  const copies = new Map<unknown, unknown>();
  const copy = (value: unknown): unknown => {
    if (!Array.isArray(value) && !isPlainObject(value)) return value;
    if (copies.has(value)) return copies.get(value);
    // Preserve cycles, so that the store refuses a cyclic result as it does without a filter.
    copies.set(value, value);
    copies.set(value, Array.isArray(value) ? value.map(copy) : copyObject(value));
    return copies.get(value);
  };
  const copyObject = (object: Row): Row =>
    Object.fromEntries(Object.entries(visibleOf(object)).map(([name, item]) => [name, copy(item)]));
  return copy(data);
}
