import { detached, isPlainObject, readStale } from '../../../core/facade.js';
import { namesInAllReleases, STORE_PARTS } from '../../../store/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import type { Refusal } from '../../../commands/sessions/outcomes.js';
import type { Path } from '../../../query/facade.js';
import type { HiddenField, Policy, Row } from '../access/policy.js';
import { withoutPath } from '../access/rights.js';
import { formsOf, likeliestTables, type FindRows, type RowForm } from '../access/row-likeness.js';
import type { AnyServeOptions } from '../options.js';
import type { ServedStore } from '../resources/store-states.js';

/**
 * Returns what the caller gets of a command's result, or of the data of its rejection. It does not modify them.
 *
 * @param tx the command's transaction, if it is still open
 */
export type FilterResult = (value: unknown, tx?: object) => unknown;

export type ResultFilters = (user: User, store: ServedStore) => FilterResult;

/** Implements `hideInResults` for fields. Undefined if no rule hides any. */
export function resultFilters(policy: Policy, options: AnyServeOptions): ResultFilters | undefined {
  const { hideInResults = true, access = {} } = options;
  if (!hideInResults || Object.values(access).every((rule) => rule!.hide === undefined)) return undefined;
  const forms = formsOf(policy.allTables);

  /** Where an object has a hidden field; undefined if it lacks it. */
  function pathIn(object: Row, { table, path }: HiddenField, find: FindRows): Path | undefined {
    if (withoutPath(object, path) !== object && likeliestTables(object, path[0]!, forms, find).includes(table))
      return path;
    if (path.length === 1) return undefined;
    // A row that a `topN` nests can come alone, and cannot be told from the row of its source.
    return pathIn(object, { table: policy.allTables.get(table)!.nests!.table, path: path.slice(1) }, find);
  }

  function strip(value: unknown, user: User, find: FindRows): unknown {
    let hidden: readonly HiddenField[] | undefined;
    return mapObjects(value, (object) => {
      hidden ??= policy.hiddenFields(user);
      return hidden.reduce((rest, field) => {
        const path = pathIn(object, field, find);
        return path === undefined ? rest : withoutPath(rest, path);
      }, object);
    });
  }

  return (user, store) => (value, tx) => strip(value, user, finder(store, tx));
}

/**
 * Filters for a result that another release of a cluster may have made. They remove the hidden fields under the
 * names of all releases, and the fields that this release lacks, since the rules of the other one are not known.
 */
export function otherReleaseFilters(policy: Policy, options: AnyServeOptions): ResultFilters | undefined {
  if (options.hideInResults === false) return undefined;
  const ownForms = formsOf(policy.allTables);
  return (user, store) => (value) => {
    if (typeof value !== 'object') return value;
    const { releases } = (store as unknown as HasReleases)[STORE_PARTS]().parts.settings;
    const hidden = policy.hiddenFields(user).map(({ table, path }) => [table, path.join('.')] as const);
    const tables = namesInAllReleases(releases, hidden).filter((one) => one.hidden.length > 0);
    const others = tables.map(({ own, names, primaryKey, fields }): RowForm => {
      const required = own === undefined ? fields : [];
      return { table: own ?? `former ${names[0]}`, primaryKey, fields: new Set(fields), required };
    });
    const forms = [...ownForms, ...others];
    const find = finder(store, undefined);
    return mapObjects(value, (object) => {
      const isHidden = (field: string): boolean =>
        tables.some(
          (one, i) =>
            one.hidden.includes(field) && likeliestTables(object, field, forms, find).includes(others[i]!.table),
        );
      return Object.fromEntries(Object.entries(object).filter(([field]) => !isHidden(field)));
    });
  };
}

interface HasReleases {
  [STORE_PARTS](): { readonly parts: { readonly settings: { readonly releases: Releases } } };
}

type Releases = Parameters<typeof namesInAllReleases>[0];

/** Looks up a row both before the open transaction (in the store) and within it (in `tx`). */
function finder(store: ServedStore, tx: object | undefined): FindRows {
  return (table, key) => {
    const rowIn = (view: object) => (Reflect.get(view, table) as { get(key: unknown): Row | undefined }).get(key);
    if (tx === undefined) return [detached(() => store.read(rowIn)), undefined];
    return readStale(tx, () => [store.read(rowIn), rowIn(tx)]);
  };
}

export function filterRefusal(refusal: Refusal, filter: FilterResult | undefined): Refusal {
  return filter === undefined || refusal.data === undefined ? refusal : { ...refusal, data: filter(refusal.data) };
}

/** Copies data with only what `visibleOf` leaves of each of its objects. Outer objects come first. */
export function mapObjects(data: unknown, visibleOf: (object: Row) => Row | null): unknown {
  if (typeof data !== 'object') return data;
  const copies = new Map<unknown, unknown>();
  const copy = (value: unknown): unknown => {
    if (!Array.isArray(value) && !isPlainObject(value)) return value;
    if (copies.has(value)) return copies.get(value);
    // Preserve cycles, so that the store refuses a cyclic result as it does without a filter.
    copies.set(value, value);
    copies.set(value, Array.isArray(value) ? value.map(copy) : copyObject(visibleOf(value)));
    return copies.get(value);
  };
  const copyObject = (object: Row | null): Row | null =>
    object && Object.fromEntries(Object.entries(object).map(([name, item]) => [name, copy(item)]));
  return copy(data);
}
