// A server hides fields by the names of its own release. In a cluster, another release may run its commands, or may
// have stored their outcomes.

import type { Releases } from '../../codecs/schema-history/releases.js';
import { findNamed, nameOfId, type Identity } from '../../codecs/schema-history/schema-history.js';
import type { Shape } from '../../codecs/shapes/shape.js';

/** A table whose names differ between the releases of a log. */
interface TableNames {
  /** Its name in this release; undefined if this release lacks it. */
  readonly own: string | undefined;
  readonly names: readonly string[];
  readonly primaryKey: readonly string[];
  readonly fields: readonly string[];
  /** All names of the fields that this release hides, and of those that it lacks, which may have been hidden. */
  readonly hidden: readonly string[];
}

/** @param hidden the fields that this release hides */
export function namesInAllReleases(
  releases: Releases,
  hidden: readonly (readonly [table: string, field: string])[],
): readonly TableNames[] {
  const { history } = releases.of();
  const tables = new Map(releases.own.tables.map((table) => [table.name, table]));
  const ownNames = new Map(Array.from(tables.keys(), (name) => [findNamed(history.tables, name), name]));
  const ofProgram = history.tables.filter(({ name }) => !name.startsWith('memoir.'));
  return ofProgram.flatMap((identity) => {
    const { fields = [], versions } = identity;
    const own = ownNames.get(identity);
    const primaryKey = versions.at(-1)?.primaryKey ?? [];
    const defined = own === undefined ? primaryKey : [...new Set(fieldNames(tables.get(own)!.row))];
    const all = fields.flatMap(namesOf);
    const names = namesOf(identity);
    if (own !== undefined && names.length === 1 && all.length === defined.length) return [];
    const visible = defined.filter((name) => !hidden.some(([table, field]) => table === own && field === name));
    const visibleIdentities = new Set(visible.map((name) => findNamed(fields, name)));
    const others = fields.filter((field) => !visibleIdentities.has(field));
    return { own, names, primaryKey, fields: all, hidden: others.flatMap(namesOf) };
  });
}

function namesOf({ name, ids }: Identity): readonly string[] {
  return [...new Set([name, ...ids.map(nameOfId)])];
}

/** The fields of a row, in all branches of its union. */
export function fieldNames(shape: Shape): readonly string[] {
  if (shape.kind === 'union') return shape.branches.flatMap(fieldNames);
  return shape.kind === 'record' ? shape.fields.map(({ name }) => name) : [];
}
