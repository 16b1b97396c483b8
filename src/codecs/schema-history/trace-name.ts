import { rootIdentityOf } from './placed-definition.js';
import { findIdentity, idsOf, type Identity, type Kind, type SchemaRecord } from './schema-history.js';

/** What releases have done to a table, an event type or a field. It tells a copy of the data what is out of date. */
export interface NameTrace {
  /** Its ids under all of its names. A name that is used again after a drop has none of the former ones. */
  readonly ids: readonly string[];
  readonly isDropped: boolean;
  /** How many of it and the fields within it were dropped. */
  readonly drops: number;
  /** Changes with each rename, drop and default in it. */
  readonly changes: string;
}

export function traceName(record: SchemaRecord, kind: Kind, name: string, field?: string): NameTrace | undefined {
  const root = rootIdentityOf(name, kind, record);
  const ids = idsOf(record.ids, kind, name);
  return traceOf(field === undefined ? root : findIdentity(root?.fields, ids[`.${field}`] ?? field));
}

/** The same by ids, for an event type or a field of one that the release need not define. */
export function traceEvent({ history }: SchemaRecord, id: string, fieldId?: string): NameTrace | undefined {
  const root = findIdentity(history.events, id);
  return traceOf(fieldId === undefined ? root : findIdentity(root?.fields, fieldId));
}

function traceOf(identity: Identity | undefined): NameTrace | undefined {
  if (identity === undefined) return undefined;
  const changes = JSON.stringify(identity, ['ids', 'dropped', 'fields', 'defaults', 'copy', 'value']);
  return { ids: identity.ids, isDropped: identity.dropped !== undefined, drops: dropsIn(identity), changes };
}

function dropsIn({ dropped, fields = [] }: Identity): number {
  return fields.reduce((sum, field) => sum + dropsIn(field), dropped === undefined ? 0 : 1);
}
