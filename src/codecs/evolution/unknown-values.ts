import { MemoirError } from '../../platform/errors.js';
import type { Row } from '../definitions/index-definition.js';
import { equalPlain } from '../values/equality.js';
import { cloneData, getOwn, isPlainObject, setOwn } from '../values/plain-data.js';
import { setUnknownFields, unknownFieldsOf, type UnknownFields } from '../values/unknown-fields.js';
import { AMBIGUOUS, matchItems, matchMigratedItems } from './match-items.js';

type Path = readonly (string | number)[];

/** A stored value that a definition lacks. */
export interface UnknownValue {
  /** The names, map keys and list indexes that lead from the row to its object. */
  readonly path: Path;
  readonly id: string;
  readonly value: unknown;
  /** The field's name, if the value is `OMITTED` and the field is defined. The row may hold a default for it. */
  readonly shownAs?: string;
  /** True if only earlier releases define the field. A write that may lose the value is then allowed. */
  readonly isRemoved?: boolean;
  /** The union branches that enclose the value. `up` counts the segments from the end of `path` to the union. */
  readonly branches?: readonly { readonly up: number; readonly fits: (value: unknown) => boolean }[];
}

const OMITTED_NAME = 'memoir.omitted';

/** A marker value: an optional field was omitted on purpose, and must not get its default. */
export const OMITTED = Object.freeze({ [OMITTED_NAME]: true });

export function isOmitted(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, OMITTED_NAME);
}

const NONE: readonly UnknownValue[] = [];

export function unknownValuesOf(row: Row): readonly UnknownValue[] {
  return (unknownFieldsOf(row) as UnknownValues | undefined)?.values ?? NONE;
}

/** Attaches values to a new row, and returns it. */
export function withUnknownValues(row: Row, values: readonly UnknownValue[]): Row {
  if (values.length > 0) setUnknownFields(row, new UnknownValues(values));
  return row;
}

/** The object at a path; undefined if there is none. */
export function objectAt(row: unknown, path: Path): Record<string, unknown> | undefined {
  const found = path.reduce(partOf, row);
  return isPlainObject(found) ? found : undefined;
}

function partOf(value: unknown, step: string | number): unknown {
  if (typeof step === 'number') return Array.isArray(value) ? value[step] : undefined;
  return isPlainObject(value) ? getOwn(value, step) : undefined;
}

class UnknownValues implements UnknownFields {
  constructor(readonly values: readonly UnknownValue[]) {}

  addTo(row: Row): Row {
    const copy = this.values.some(({ path }) => path.length > 0) ? cloneData(row) : { ...row };
    for (const { path, id, value } of this.values) {
      const object = objectAt(copy, path);
      if (object !== undefined && !isOmitted(value) && !Object.hasOwn(object, id)) setOwn(object, id, value);
    }
    return copy;
  }

  moveTo(after: Row, before: Row): void {
    // A row that an undo restores already has the unknown values of its nested objects and list items.
    const own = unknownValuesOf(after).filter(({ path }) => path.length > 0);
    const moved = moveValues(this.values, { before, after, mayLose: own.length > 0 });
    setUnknownFields(after, new UnknownValues([...moved, ...withoutPlaces(own, moved)]));
  }
}

function withoutPlaces(values: readonly UnknownValue[], others: readonly UnknownValue[]): readonly UnknownValue[] {
  if (values.length === 0) return values;
  const placeOf = ({ path, id }: UnknownValue): string => JSON.stringify([path, id]);
  const taken = new Set(others.map(placeOf));
  return values.filter((one) => !taken.has(placeOf(one)));
}

export interface RowChange {
  readonly before: unknown;
  readonly after: unknown;
  /** True to leave out values of list items that cannot be matched, instead of throwing. */
  readonly mayLose?: boolean;
  /** True if a migration step made the change, so corresponding values may differ in type. */
  readonly isStep?: boolean;
}

/** Maps a row's unknown values to their paths in the updated row. @throws `SchemaIncompatible` */
export function moveValues(values: readonly UnknownValue[], change: RowChange): readonly UnknownValue[] {
  const matches = new Map<unknown, readonly number[]>();
  return values.flatMap((one) => {
    let { before, after } = change;
    const path: (string | number)[] = [];
    const parts = [after];
    for (const step of one.path) {
      if (Array.isArray(before) && Array.isArray(after) && !matches.has(before))
        matches.set(before, (change.isStep === true ? matchMigratedItems : matchItems)(before, after));
      const next = typeof step === 'number' ? (matches.get(before)?.[step] ?? -1) : step;
      if (next === AMBIGUOUS && change.mayLose !== true && one.isRemoved !== true) throw ambiguousError(path, one.id);
      path.push(next);
      before = partOf(before, step);
      after = partOf(after, next);
      parts.push(after);
    }
    const { shownAs, branches = [] } = one;
    if (change.isStep !== true && !branches.every(({ up, fits }) => fits(parts.at(-1 - up)))) return [];
    const isOverwritten = shownAs !== undefined && !equalPlain(partOf(before, shownAs), partOf(after, shownAs));
    return isPlainObject(after) && !isOverwritten ? [{ ...one, path }] : [];
  });
}

function ambiguousError(path: Path, id: string): MemoirError {
  const list = path.join('.');
  const reason = `${list}: an item has the field ${id}, which a newer release defines and this one does not`;
  const message =
    `${reason}, and it is not clear which item is which after the change. Leave the first field of an item as it ` +
    'is, remove and add items in separate statements, and remove equal items together. The newer release ' +
    'can make any change';
  return new MemoirError('SchemaIncompatible', message, { path: list, reasons: [reason] });
}
