import { allFieldNodes, type FieldNode } from '../schema-history/field-node.js';
import type { SchemaMapping } from './schema-mapping.js';

/** True if a migration step, a default, a rename or a drop has changed a table's rows since they were written. */
export function convertsRowsOf(mapping: SchemaMapping, table: string): boolean {
  const now = mapping.current.tables.find(({ name }) => name === table);
  const stored = now && mapping.storedAs(now);
  if (now === undefined || stored === undefined) return false;
  if (stored.name !== now.name || stored.version !== now.version) return true;
  const written = mapping.asWritten(stored);
  const defined = mapping.asDefined(now);
  const oldFields = new Map(allFieldNodes(written.root).map((field) => [written.identityAt(field), field]));
  const defaulted = written.optionalWithDefault.filter((field) => !written.omitsOnPurpose(field));
  const isConverted = (field: FieldNode): boolean => {
    const old = oldFields.get(defined.identityAt(field));
    if (old === undefined) return defined.defaultAt(field) !== undefined;
    return old.path !== field.path || defaulted.includes(old);
  };
  const hasDropped = [...oldFields.keys()].some((identity) => identity?.dropped !== undefined);
  return hasDropped || allFieldNodes(defined.root).some(isConverted);
}
