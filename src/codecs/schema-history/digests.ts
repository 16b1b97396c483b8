import { hash128 } from '../bytes/hash128.js';
import { schemaText, type RowSchema, type StoreSchema } from '../schema/store-schema.js';
import type { Shape } from '../shapes/shape.js';
import { withoutTimers } from '../schema/timers-schema.js';

/** Returns a 64-bit hash, which is enough to distinguish the releases of one log. */
export function digestOf(text: string): string {
  return hash128(new TextEncoder().encode(text)).toHex().slice(0, 16);
}

/** A digest of the tables and event types that a release has defined. */
export function schemaDigest({ tables, events = [] }: StoreSchema): string {
  return digestOf(
    [...withoutTimers(tables), ...events].map((one) => `${one.name} ${definitionDigest(one)}`).join('\n'),
  );
}

const digests = new WeakMap<Shape, string>();

/** A digest of the version and shape of a table or an event type, regardless of its name. */
export function definitionDigest({ version, row }: RowSchema): string {
  if (!digests.has(row))
    digests.set(row, digestOf(schemaText({ tables: [], events: [{ name: '', version: 0, row: definedPart(row) }] })));
  return `${version}.${digests.get(row)}`;
}

/** Removes the fields that the writer stored without defining them. */
export function definedPart(row: Shape): Shape {
  if (row.kind === 'union') return { ...row, branches: row.branches.map(definedPart) };
  return row.kind === 'record' ? { ...row, fields: row.fields.filter(({ isUnknown }) => isUnknown !== true) } : row;
}
