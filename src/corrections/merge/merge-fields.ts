import type { Row } from '../../codecs/definitions/index-definition.js';
import { unknownValuesOf, withUnknownValues, type UnknownValue } from '../../codecs/evolution/unknown-values.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';

/** The fields in which two versions of a row differ, including those that only another release defines. */
export function changedFields(a: Row, b: Row): readonly string[] {
  const unknown = [...unknownValuesOf(a), ...unknownValuesOf(b)].map(fieldOf);
  return [...new Set([...Object.keys(a), ...Object.keys(b), ...unknown])].filter(
    (field) =>
      !equalPlain(getOwn(a, field), getOwn(b, field)) ||
      (unknown.length > 0 && !equalPlain(unknownIn(a, field), unknownIn(b, field))),
  );
}

/** A copy of a row with some fields as another row has them. */
export function withFields(row: Row, fields: readonly string[], from: Row): Row {
  const copy = { ...row };
  for (const field of fields) {
    if (Object.hasOwn(from, field)) setOwn(copy, field, getOwn(from, field));
    else Reflect.deleteProperty(copy, field);
  }
  return withUnknownValues(copy, [
    ...unknownValuesOf(row).filter((value) => !fields.includes(fieldOf(value))),
    ...unknownValuesOf(from).filter((value) => fields.includes(fieldOf(value))),
  ]);
}

/**
 * Merges two updates of a row. `fields` are those that both have changed: in `merged`, they have our values.
 *
 * @param kept fields that count as changed by us, whatever their values
 */
export function mergeFields(
  base: Row,
  ours: Row,
  theirs: Row,
  kept: readonly string[] = [],
): { readonly merged: Row; readonly fields: readonly string[] } {
  const byUs = new Set([...changedFields(base, ours), ...kept]);
  const byThem = changedFields(base, theirs);
  const onlyByThem = byThem.filter((field) => !byUs.has(field));
  return { merged: withFields(ours, onlyByThem, theirs), fields: byThem.filter((field) => byUs.has(field)) };
}

/** The field of the row that an unknown value is, or is nested in. */
function fieldOf({ path, shownAs, id }: UnknownValue): string {
  return String(path[0] ?? shownAs ?? id);
}

function unknownIn(row: Row, field: string): object {
  const values = unknownValuesOf(row).filter((value) => fieldOf(value) === field);
  return Object.fromEntries(values.map(({ path, id, value }) => [JSON.stringify([path, id]), value]));
}
