// An update runs the schema on the whole row, so a transform also gets the stored values. That is harmless only if it
// returns them as they are.

import { atPath, ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { checkOutput } from '../../codecs/standard-schema/run-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { BuiltInDate, isDate } from '../../codecs/values/is-date.js';
import { copyPlain, getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { isReadOnly } from '../../codecs/values/read-only-dates.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { MemoirError } from '../../platform/errors.js';
import type { WriteContext } from './write-context.js';

/** A row, or one value in it, at each stage of a write. */
interface Stages<V> {
  /** What is stored. Undefined unless the write is an update. */
  readonly before: V | undefined;
  /** What the schema has received. */
  readonly input: unknown;
  readonly output: V;
  /** What the schema returns for `before`, if that is known. */
  readonly reparsed?: V | undefined;
}

export function needsStabilityCheck({ rules, guards }: WriteContext, { definition }: TableState): boolean {
  if (!rules.requireStableRows || definition.validate.mayChangeValues !== true) return false;
  // Version 0 does not check tables with maps or plain data.
  return guards.version >= 1 || definition.sortKeys === undefined;
}

/**
 * Copies the input of an update. A transform that modifies its argument would otherwise modify stored values, or the
 * input, where its change would look like part of the update. The input is not validated yet, so instances of other
 * classes stay as they are, for the schema to convert or refuse.
 */
export function copyForSchema(value: unknown, limits: TraversalLimits): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (isDate(value)) return prototype === BuiltInDate.prototype || isReadOnly(value) ? new Date(value) : value;
  if (prototype === Uint8Array.prototype) return copyPlain(value, 'RowInvalid', limits);
  if (!hasParts(value)) return value;
  limits.enter();
  if (Array.isArray(value)) limits.countItems(value.length);
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
  for (const name of Object.keys(copy)) {
    try {
      if (typeof copy[name] === 'object') copy[name] = copyForSchema(copy[name], limits);
    } catch (error) {
      throw atPath(error, name, 'RowInvalid');
    }
  }
  limits.leave();
  return copy;
}

/** @throws `RowInvalid` if the schema changes its own output, or has changed a value that the write leaves alone */
export function checkStability(table: TableState, row: Stages<Row>): void {
  refuseUnstableOutput(table, row.output);
  if (row.before === undefined || changedPath(row) === undefined) return;
  // A schema may compute one field from another. Such a change is due to the update, unless the old row gets it too.
  const path = changedPath({ ...row, reparsed: parseAgain(table, row.before) })?.join('.');
  if (path === undefined) return;
  const message =
    `an update of ${table.name} would also change ${path}, because the schema transforms its stored value. Convert ` +
    'the older rows with a migration, or give this field a new value';
  const key = table.keyOf(row.before);
  throw new MemoirError('RowInvalid', message, { reason: 'MigrationNeeded', table: table.name, key, path });
}

function refuseUnstableOutput({ name: table, definition }: TableState, row: Row): void {
  try {
    checkOutput(definition.validate, row, new TraversalLimits('RowInvalid'));
  } catch (cause) {
    if (!(cause instanceof ValueError)) throw cause;
    const path = cause.path.join('.');
    const message =
      `a row of ${table}, validated a second time: ${path || 'it'} ${cause.message}, since each update validates ` +
      'the whole row. Transform the value before you write it, for example in the schema of a command';
    throw new MemoirError('RowInvalid', message, { reason: 'SchemaUnstable', table, path, cause });
  }
}

/** Undefined if the schema refuses the stored row, which the update may be about to fix. */
function parseAgain({ definition }: TableState, row: Row): Row | undefined {
  try {
    return definition.validate(row, new TraversalLimits('RowInvalid'), row) as Row;
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

/** Finds a stored value that the input repeats and the output lacks. An absent field may get a default. */
function changedPath({ before, input, output, reparsed }: Stages<unknown>): readonly string[] | undefined {
  if (before === undefined || equalPlain(input, output) || equalPlain(before, reparsed)) return undefined;
  if (!haveSameForm(input, output) && equalPlain(before, input)) return [];
  if (!hasParts(input)) return undefined;
  const storedName = storedNames(before);
  for (const [name, item] of Object.entries(input)) {
    const result = partOf(output, name);
    if (equalPlain(item, result)) continue;
    const old = storedName(name, item);
    const parts = { before: partOf(before, old), input: item, output: result, reparsed: partOf(reparsed, old) };
    const path = changedPath(parts);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

/** Returns a function that finds where a part of the input was stored. An update may move an item within its list. */
function storedNames(before: unknown): (name: string, item: unknown) => string {
  let indexes: ReadonlyMap<string, number> | undefined;
  return (name, item) => {
    if (!Array.isArray(before) || equalPlain(partOf(before, name), item)) return name;
    indexes ??= new Map(before.map((old, index) => [textOf(old), index]));
    try {
      return String(indexes.get(textOf(copyPlain(item, 'RowInvalid'))) ?? name);
    } catch (error) {
      // A transform can take what is not plain data, but no stored item equals that.
      if (error instanceof ValueError) return name;
      throw error;
    }
  };
}

/** A text that identifies plain data. The order of an object's fields does not count. */
function textOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (isDate(value)) return `date(${value.getTime()})`;
  if (Array.isArray(value)) return `[${value.map(textOf).join()}]`;
  if (!isPlainObject(value)) return `${typeof value}(${String(value)})`;
  return `{${Object.entries(value).map(textOf).sort().join()}}`;
}

/** True for two objects, and for two lists of the same length. */
function haveSameForm(a: unknown, b: unknown): boolean {
  return Array.isArray(a) && Array.isArray(b) ? a.length === b.length : isPlainObject(a) && isPlainObject(b);
}

function hasParts(value: unknown): value is Row {
  return Array.isArray(value) || isPlainObject(value);
}

function partOf(value: unknown, name: string): unknown {
  return hasParts(value) ? getOwn(value, name) : undefined;
}
