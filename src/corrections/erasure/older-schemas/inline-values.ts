// A row can carry values of fields that the release which wrote it did not define (unknown values). To erase them like
// other values, they are temporarily inlined as ordinary properties, under names that no definition uses.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import {
  isOmitted,
  unknownValuesOf,
  withUnknownValues,
  type UnknownValue,
} from '../../../codecs/evolution/unknown-values.js';
import { nameOfId } from '../../../codecs/schema-history/schema-history.js';
import { withUnknownFields } from '../../../codecs/values/unknown-fields.js';

const PREFIX = '\0';

export function inlineName(id: string): string {
  return PREFIX + id;
}

export function isInlineName(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** Returns a row with its unknown values: top-level ones under inline names, nested ones in their objects. */
export function withInline(row: Row): Row {
  const own = unknownValuesOf(row).filter(({ path, value }) => path.length === 0 && !isOmitted(value));
  return { ...withUnknownFields(row), ...Object.fromEntries(own.map(({ id, value }) => [inlineName(id), value])) };
}

/** Splits an object into its ordinary properties and its inlined unknown values. */
export function splitInline(inlined: Row): { readonly object: Row; readonly values: readonly UnknownValue[] } {
  const entries = Object.entries(inlined);
  const inline = entries.filter(([name]) => isInlineName(name));
  if (inline.length === 0) return { object: inlined, values: [] };
  return {
    object: Object.fromEntries(entries.filter(([name]) => !isInlineName(name))),
    values: inline.map(([name, value]) => ({ path: [], id: name.slice(PREFIX.length), value })),
  };
}

/** Returns an object with its inlined unknown values under the names that they were written with. */
export function withWrittenNames(inlined: Row): Row {
  const { object, values } = splitInline(inlined);
  if (values.length === 0) return object;
  return { ...Object.fromEntries(values.map(({ id, value }) => [nameOfId(id), value])), ...object };
}

export interface InlineChange {
  /** Returns the same object if nothing changes. */
  readonly object: (inlined: Row) => Row;
  /** Changes an unknown value that is nested within `field`. Returns undefined to remove the value. */
  readonly nested: (value: unknown, field: string) => unknown;
}

/**
 * Changes a row together with its unknown values. Returns the same row if nothing changes.
 *
 * @param field the field with the object to change, if that is not the row itself
 */
export function changeInline(row: Row, change: InlineChange, field?: string): Row {
  const base = field === undefined ? [] : [field];
  const all = unknownValuesOf(row).filter(({ path }) => path.length >= base.length);
  const isInline = ({ path, value }: UnknownValue): boolean => path.length === base.length && !isOmitted(value);
  const own = (field === undefined ? row : row[field]) as Row;
  const inline = all.filter(isInline).map(({ id, value }) => [inlineName(id), value] as const);
  const inlined = inline.length === 0 ? own : { ...own, ...Object.fromEntries(inline) };
  const changed = change.object(inlined);
  const others = all.filter((one) => !isInline(one));
  const nested = others.map((one) =>
    isOmitted(one.value) ? one.value : change.nested(one.value, String(one.path[base.length])),
  );
  if (changed === inlined && nested.every((value, i) => value === others[i]!.value)) return row;
  const { object, values } = splitInline(changed);
  return withUnknownValues(field === undefined ? { ...object } : { ...row, [field]: object }, [
    ...values.map((one) => ({ ...one, path: base })),
    ...others.flatMap((one, i) => (nested[i] === undefined ? [] : [{ ...one, value: nested[i] }])),
  ]);
}
