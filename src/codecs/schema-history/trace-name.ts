import { rootIdentityOf } from './resolved-definition.js';
import { findIdentity, idsOf, type Kind, type SchemaRecord } from './schema-history.js';

/** The schema changes of a table, event type or field, from which an external copy detects that it is out of date. */
export interface NameTrace {
  /** The ids of all its names. A name that is reused after a drop does not inherit the earlier ids. */
  readonly ids: readonly string[];
  /** A fingerprint that changes with each rename, drop and default. */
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
