import { NO_EVENTS } from '../format/batch-coder.js';
import { createBatch, type AnyBatch, type AnyChange, type ChangeKind } from '../batch.js';
import { erasedTables } from '../erasure/erasure-batch.js';
import { batchForCaller, changeForCaller, changeWithKeys, type CallerSettings } from '../batches/defensive-copies.js';
import { MemoirError, show } from '../../platform/errors.js';
import { refusePromise } from '../../platform/async/promises.js';
import type { BatchSelection } from '../history/batch-selection.js';

/** The changes and events that a stream selects; everything if no option is given. */
export interface AnyFilter {
  readonly tables?: readonly string[];
  readonly events?: readonly string[];
  readonly kinds?: readonly ChangeKind[];
  readonly where?: (change: never) => boolean;
}

/** The names that a filter can refer to. */
export interface KnownNames {
  /** The names of the tables; tables may be added later. */
  readonly tables: ReadonlySet<string>;
  readonly events: ReadonlySet<string>;
}

/** Reduces a batch to the selected changes and events; returns undefined if there are none. */
export type BatchFilter = (batch: AnyBatch) => AnyBatch | undefined;

const KINDS: ReadonlySet<string> = new Set<ChangeKind>(['insert', 'update', 'delete']);

const NO_CHANGES: readonly AnyChange[] = Object.freeze([]);

/**
 * Validates a filter and compiles it to a function. Without options, batches pass unchanged. Options for changes
 * (`tables`, `kinds`, `where`) select only changes, `events` selects only events, and both together select both.
 */
export function compileFilter(filter: AnyFilter, known: KnownNames, settings: CallerSettings): BatchFilter {
  const select = selection(filter, known, settings);
  return (batch) => {
    const selected = select(batch);
    return selected && batchForCaller(selected, settings);
  };
}

export function selectsChanges({ tables, kinds, where }: AnyFilter): boolean {
  return tables !== undefined || kinds !== undefined || where !== undefined;
}

export function isFiltered(filter: AnyFilter): boolean {
  return selectsChanges(filter) || filter.events !== undefined;
}

/** The parts of batches that a valid filter can pass. Undefined if it passes whole batches. */
export function selectedParts(filter: AnyFilter): BatchSelection | undefined {
  if (!isFiltered(filter)) return undefined;
  return { tables: selectsChanges(filter) ? filter.tables?.slice() : [], events: filter.events?.slice() ?? [] };
}

function selection(filter: AnyFilter, known: KnownNames, settings: CallerSettings): BatchFilter {
  const { tables, events, kinds, where } = filter;
  const { tables: all } = known;
  checkNames('tables', tables, all, (name) => `the store has no table ${name}, only ${[...all].join(', ')}`);
  checkNames('kinds', kinds, KINDS, (name) => `${name} is not one of ${[...KINDS].join(', ')}`);
  checkEvents(events, known.events);
  if (where !== undefined && typeof where !== 'function') {
    throw new MemoirError('OptionInvalid', `where must be a function, got ${show(where)}`);
  }
  if (!isFiltered(filter)) return (batch) => batch;
  const wanted = (change: AnyChange): boolean => {
    if (tables !== undefined && !tables.includes(change.table)) return false;
    if (kinds !== undefined && !kinds.includes(change.kind)) return false;
    const isWanted = where === undefined || where(changeForCaller(changeWithKeys(change, settings), settings) as never);
    refusePromise('where', isWanted);
    return isWanted;
  };
  // A stored erasure batch lacks the changes of the erased rows. Still deliver it to streams that select an affected
  // table as a whole, as it would have been delivered live.
  const wholeTables = kinds === undefined && where === undefined ? (tables ?? []) : [];
  const erasesSelected = (batch: AnyBatch): boolean => erasedTables(batch).some((name) => wholeTables.includes(name));
  return (batch) => {
    const changes = selectsChanges(filter) ? batch.changes.filter(wanted) : NO_CHANGES;
    const selectedEvents = events === undefined ? NO_EVENTS : batch.events.filter(({ type }) => events.includes(type));
    if (changes.length === 0 && selectedEvents.length === 0 && !erasesSelected(batch)) return undefined;
    const isWhole = changes.length === batch.changes.length && selectedEvents.length === batch.events.length;
    return isWhole ? batch : createBatch({ ...batch, changes, events: selectedEvents, isFiltered: true });
  };
}

function checkNames(
  option: 'tables' | 'kinds',
  given: unknown,
  known: ReadonlySet<string>,
  message: (name: string) => string,
): void {
  if (given === undefined) return;
  if (!Array.isArray(given)) throw new MemoirError('OptionInvalid', `${option} must be an array, got ${show(given)}`);
  for (const name of given as unknown[]) {
    if (!known.has(name as string)) throw new MemoirError('OptionInvalid', `${option}: ${message(show(name))}`);
  }
}

function checkEvents(given: unknown, known: ReadonlySet<string>): void {
  if (given === undefined) return;
  if (!Array.isArray(given)) throw new MemoirError('OptionInvalid', `events must be an array, got ${show(given)}`);
  for (const name of given as unknown[]) {
    if (known.has(name as string)) continue;
    const has = known.size === 0 ? 'none' : [...known].join(', ');
    throw new MemoirError('EventUnknown', `events: the store has no event type ${show(name)}, only ${has}`, {
      ...(typeof name === 'string' && { event: name }),
    });
  }
}
