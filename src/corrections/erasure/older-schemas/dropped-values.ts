// Old files keep the values of dropped tables and fields. A new table or field may reuse a dropped name.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { ResolvedDefinition } from '../../../codecs/schema-history/resolved-definition.js';
import { hasName, nameOfId, type Identity } from '../../../codecs/schema-history/schema-history.js';
import { fromEnumValue } from '../../../codecs/shapes/enum-value.js';
import { dereference, namedShapes, type NamedShapes } from '../../../codecs/shapes/named-shapes.js';
import type { Shape } from '../../../codecs/shapes/shape.js';
import { matchesShape } from '../../../codecs/shapes/union-branch.js';
import { ERASED_TEXT } from '../../../log/erasure/erased-ids.js';
import type { FieldValue } from '../targets/erasure-plan.js';
import { withFields } from '../targets/row-patches.js';

const BLANKS = { null: null, plain: null, boolean: false, int: 0, number: 0, bigint: 0n, string: '' };

/** True if two identities have, or have had, a name in common. */
export function sharesName(one: Identity, other: Identity | undefined): boolean {
  return other?.ids.some((id) => hasName(one, nameOfId(id))) === true;
}

/** Removes stored fields, or empties those that their writer required. Returns the same data if nothing changes. */
export function withoutValues(data: Row, fields: readonly string[], { root }: ResolvedDefinition): Row {
  const blanks = fields.map((name): FieldValue => {
    const fitting = root.fields
      .get(name)
      ?.definitions.filter(({ shape }) => matchesShape(shape, data[name], root.names));
    const required = fitting?.find(({ optional }) => !optional);
    return [name, required && blank(required.shape, data[name], root.names)];
  });
  return withFields(data, blanks, undefined);
}

/** The default replacement of a field: none if it is optional, or else null, `'erased'` or an empty value. */
export function placeholder(row: Shape, field: string, data: Row): unknown {
  const names = namedShapes(row);
  const record = row.kind === 'union' ? row.branches.find((one) => matchesShape(one, data, names)) : row;
  const found = record?.kind === 'record' ? record.fields.find(({ name }) => name === field) : undefined;
  if (found === undefined || (found.optional && found.fallback === undefined)) return undefined;
  const fitting = [null, ERASED_TEXT].filter((value) => matchesShape(found.shape, value, names));
  return fitting.length > 0 ? fitting[0] : blank(found.shape, data[field], names);
}

/** Returns a placeholder of the same type as `value`, without its information. */
function blank(given: Shape, value: unknown, names: NamedShapes): unknown {
  const shape = dereference(given, names);
  switch (shape.kind) {
    case 'record': {
      const required = shape.fields.filter(({ optional }) => !optional);
      return Object.fromEntries(required.map((one) => [one.name, blank(one.shape, (value as Row)[one.name], names)]));
    }
    case 'union': {
      const branch = [null, value].flatMap((one) => shape.branches.filter((of) => matchesShape(of, one, names)))[0]!;
      return blank(branch, value, names);
    }
    case 'tuple':
      return shape.items.map((item, i) => blank(item, (value as unknown[])[i], names));
    case 'enum':
      return fromEnumValue(shape.values[0]!);
    case 'list':
      return [];
    case 'map':
      return {};
    case 'date':
      return new Date(0);
    case 'bytes':
      return new Uint8Array();
    default:
      return BLANKS[shape.kind];
  }
}
