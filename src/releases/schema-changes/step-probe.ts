// Finds out whether `migrate` steps use a field of a row, by running them with the field hidden behind a getter. They
// use it if one reads it by name, or if their result changes, as when a step reads a copy of its argument.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentRowSchema } from '../../codecs/evolution/current-schema.js';
import { hideField } from '../../codecs/evolution/hide-field.js';
import type { EventOrigin, MigrationStep } from '../../codecs/evolution/migration-steps.js';
import { migrator } from '../../codecs/evolution/migrator.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { unknownValuesOf } from '../../codecs/evolution/unknown-values.js';
import type { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { findNamed, nameOfId, type Identity } from '../../codecs/schema-history/schema-history.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { UnaccountedName } from './stored-names.js';

/** True if the steps use the field for this stored row, or for this data of an event. */
export type StepProbe = (stored: Row, origin?: EventOrigin) => boolean;

export function stepProbe(mapping: SchemaMapping, writer: ResolvedDefinition, name: UnaccountedName): StepProbe {
  const { kind, root, identities: path } = name;
  const all: readonly CurrentRowSchema[] = mapping.current[kind] ?? [];
  const now = all.find((one) => one.name === root);
  if (now === undefined || writer.version >= now.version) return () => false;
  const field = path.at(-1)!;
  let hiddenFrom: number | undefined;
  let isRead = false;
  const upcasts = now.upcasts.map((step, i): MigrationStep => (row, origin) => {
    if (i + 1 === hiddenFrom) for (const owner of ownersIn(row, path)) hideNames(owner, field, () => (isRead = true));
    return step.length === 1 ? step(row) : step(row, origin);
  });
  const migrate = migrator(mapping, writer, { ...now, upcasts });
  return (stored, origin) => {
    /** @param version the step from this version gets the field hidden @returns undefined if the conversion fails */
    const resultWith = (version?: number): Row | undefined => {
      hiddenFrom = version;
      isRead = false;
      try {
        return migrate(stored, unknownValuesOf(stored), origin).row;
      } catch {
        return undefined;
      }
    };
    const shown = resultWith();
    for (let version = field.version; version < now.version; version++) {
      const hidden = resultWith(version);
      // If only the field makes the conversion fail, a step has passed it on to a definition that lacks it.
      if (shown === undefined ? isRead && hidden === undefined : isRead || !equalPlain(shown, hidden)) return true;
    }
    return false;
  };
}

/** The objects in a value that can have the last field of a path, which begins with the identity of the value. */
function ownersIn(value: unknown, path: readonly Identity[]): readonly Row[] {
  if (Array.isArray(value)) return value.flatMap((item) => ownersIn(item, path));
  if (!isPlainObject(value)) return [];
  const inner = Object.entries(value).flatMap(([name, item]) => {
    const field = findNamed(path[0]!.fields ?? [], name);
    // Without a field of this name, the object is a map.
    if (field === undefined) return ownersIn(item, path);
    return field === path[1] && path.length > 2 ? ownersIn(item, path.slice(1)) : [];
  });
  return path.length === 2 ? [value, ...inner] : inner;
}

/** Hides a field under all names that it has had. */
export function hideNames(owner: Row, { ids }: Identity, onRead: () => void): void {
  for (const name of new Set(ids.map(nameOfId))) hideField(owner, name, onRead);
}
