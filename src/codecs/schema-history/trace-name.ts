import { rootIdentityOf } from './placed-definition.js';
import { findIdentity, idsOf, type Kind, type SchemaRecord } from './schema-history.js';

/** What releases have done to a table, an event type or a field. It tells a copy of the data what is out of date. */
export interface NameTrace {
  /** Its ids under all of its names. A name that is used again after a drop has none of the former ones. */
  readonly ids: readonly string[];
  /** Changes with each rename, drop and default in it. */
  readonly changes: string;
}

export function traceName(record: SchemaRecord, kind: Kind, name: string, field?: string): NameTrace | undefined {
  const root = rootIdentityOf(name, kind, record);
  const ids = idsOf(record.ids, kind, name);
  const identity = field === undefined ? root : findIdentity(root?.fields, ids[`.${field}`] ?? field);
  if (identity === undefined) return undefined;
  const changes = JSON.stringify(identity, ['ids', 'dropped', 'fields', 'defaults', 'copy', 'value']);
  return { ids: identity.ids, changes };
}
