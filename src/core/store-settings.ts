import { withoutUndefined } from '../platform/collections/without-undefined.js';
import { checkTableName } from '../codecs/definitions/check-table-name.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { definitionOf, type TableDefinition } from '../codecs/definitions/table.js';
import { DEFAULT_KEEP, keepOptionError, type Keep } from '../log/retention/retention-options.js';
import { detached } from '../platform/async/async-context.js';
import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import { outsideGuard } from '../platform/runtime/guarded-call.js';
import { checkRuntime } from '../platform/runtime/check-runtime.js';
import { ignoreRejection, isThenable } from '../platform/async/promises.js';
import { warnOnce, type Warnings } from '../platform/warnings.js';
import type { HistorySettings } from '../engine/history/retention.js';
import { CURRENT_RULES, type OutcomeRules } from './outcome-rules.js';
import type { CoreOptions } from './store-options.js';

/** The checked options that every store has, with defaults filled in. */
export interface StoreSettings extends Required<Omit<CoreOptions<Tables>, 'tables' | 'strict'>>, Warnings {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  /** The tables that only the store writes, for example those of projections. Transactions can read them. */
  readonly derivedTables: ReadonlySet<string>;
  /** The derived tables that views and transactions do not enumerate. */
  readonly unlistedTables: readonly string[];
  readonly history: HistorySettings;
  readonly filterRows: number;
  /** True for a store that may have to read a log. Its reads of the past are asynchronous, whatever is in memory. */
  readonly hasAsyncPast: boolean;
  /** A state machine can change the fields between two transactions, so keep this object, and not a copy. */
  readonly rules: OutcomeRules;
  /** See `WriteSettings`. */
  readonly appliesEntries: boolean;
  /** An identity that a store shares with its background projections. See `ReadScope`. */
  readonly family: object;
}

/** In the order in which errors list them. The compiler refuses a missing name, and one that the type lacks. */
export const CORE_OPTIONS = Object.keys({
  tables: true,
  keep: true,
  strict: true,
  clock: true,
  lineage: true,
  onError: true,
  rowBytesMax: true,
  batchChangesMax: true,
  batchBytesMax: true,
  idWindow: true,
  pinnedBytesMax: true,
} satisfies Record<keyof CoreOptions<Tables>, true>);

/**
 * Refuses unknown options, unless they are undefined: programs pass one object of options to several kinds of store.
 *
 * @param advice says what to do about an unknown option
 * @throws `DefinitionInvalid`
 */
export function checkOptionNames(options: unknown, known: readonly string[], advice = ''): void {
  if (typeof options !== 'object' || options === null)
    throw invalid('options', `must be an object such as { tables }, got ${show(options)}`);
  if (Reflect.get(options, 'mode') !== undefined && !known.includes('mode'))
    throw invalid('mode', 'unknown option: remove it, because every check is always on');
  refuseUnknownOptions('', withoutUndefined(options), known, `unknown option: use ${known.join(', ')}${advice}`);
}

/** @throws `DefinitionInvalid` if `createStore` was given the option `log` */
export function refuseLog(options: unknown): void {
  if ((options as { readonly log?: unknown } | undefined)?.log !== undefined)
    throw invalid('log', "unknown option of a store in memory: use `await openStore({ tables, log })` from 'memoir'");
}

/**
 * Checks the options other than `tables`, and fills in defaults.
 *
 * @param rules given only for a state machine
 * @throws `DefinitionInvalid`, `RuntimeUnsupported`
 */
export function coreSettings(options: CoreOptions<Tables>, rules?: OutcomeRules): Omit<StoreSettings, 'definitions'> {
  checkRuntime();
  const { keep = DEFAULT_KEEP } = options;
  checkKeep(keep);
  const { filterRows } = strictSettings(options.strict);
  const { clock = platform.clock, onError = platform.onError, lineage = platform.lineage() } = options;
  if (typeof clock !== 'function') throw invalid('clock', `must be a function, got ${show(clock)}`);
  if (typeof onError !== 'function') throw invalid('onError', `must be a function, got ${show(onError)}`);
  if (typeof lineage !== 'string' || lineage === '')
    throw invalid('lineage', `must be a non-empty string, got ${show(lineage)}`);
  const report = (error: unknown): void => ignoreErrors(() => detached(() => outsideGuard(() => onError(error))));
  return {
    derivedTables: new Set(),
    unlistedTables: [],
    keep: keep === 'all' ? keep : { ...keep },
    history: { batches: Infinity },
    filterRows,
    hasAsyncPast: false,
    rules: rules ?? CURRENT_RULES,
    appliesEntries: rules !== undefined,
    family: {},
    clock,
    lineage,
    onError: report,
    ...warnOnce(report),
    rowBytesMax: limitOrDefault('rowBytesMax', options.rowBytesMax, 2 ** 20),
    batchChangesMax: limitOrDefault('batchChangesMax', options.batchChangesMax, 2 ** 24),
    batchBytesMax: limitOrDefault('batchBytesMax', options.batchBytesMax, 2 ** 32),
    idWindow: limitOrDefault('idWindow', options.idWindow, 100_000),
    pinnedBytesMax: limitOrDefault('pinnedBytesMax', options.pinnedBytesMax, 2 ** 28),
  };
}

/** The settings of a store that has the only copy of its batches: without `keep`, it keeps them all. */
export function withWholeLog<S extends Pick<StoreSettings, 'keep'>>(settings: S, given: Keep | undefined): S {
  return given === undefined ? { ...settings, keep: 'all' } : settings;
}

/** Checks the tables and returns their definitions by name. @throws `DefinitionInvalid` */
export function tableDefinitions(tables: Tables, mayBeEmpty = false): ReadonlyMap<string, TableDefinition> {
  if (typeof tables !== 'object' || (tables as unknown) === null)
    throw invalid('tables', `must be an object of tables by name, got ${show(tables)}`);
  const definitions = new Map<string, TableDefinition>();
  for (const [name, table] of Object.entries(tables)) {
    checkTableName(name);
    definitions.set(name, definitionOf(name, table));
  }
  if (definitions.size === 0 && !mayBeEmpty)
    throw invalid('tables', 'must have at least one table, unless there are projections or events');
  return definitions;
}

/** Runs `act` and ignores its errors: an error from `onError` cannot be reported, and must not reach the writer. */
function ignoreErrors(act: () => unknown): void {
  try {
    const outcome = act();
    if (isThenable(outcome)) ignoreRejection(outcome);
  } catch {}
}

/** @throws `DefinitionInvalid` */
export function checkKeep(keep: Keep, option?: string): void {
  const fault = keepOptionError(keep, option);
  if (fault !== undefined) throw invalid(fault.path, fault.says);
}

function strictSettings(strict: unknown): { readonly filterRows: number } {
  if (strict === undefined) return { filterRows: Infinity };
  if (typeof strict !== 'object' || strict === null)
    throw invalid('strict', `must be { filterRows }, got ${show(strict)}`);
  refuseUnknownOptions('strict.', strict, ['filterRows']);
  const { filterRows } = strict as { readonly filterRows?: unknown };
  if (!isCount(filterRows))
    throw invalid('strict.filterRows', `must be a whole number from 0, got ${show(filterRows)}`);
  return { filterRows };
}

/** Checks a flag that was given, or returns false. */
export function flagOrDefault(name: string, given: unknown = false): boolean {
  if (typeof given !== 'boolean') throw invalid(name, `must be true or false, got ${show(given)}`);
  return given;
}

/** Checks a limit that was given, or returns the default. */
export function limitOrDefault(name: string, given: unknown, byDefault: number): number {
  const count = given ?? byDefault;
  if (!isCount(count)) throw invalid(name, `must be a whole number from 0, got ${show(count)}`);
  return count;
}

export function isCount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && (Number.isSafeInteger(value) || value === Infinity);
}
