import type { User } from '../../../features/sessions/caller.js';
import type { Grant, Policy, Row } from './policy.js';

/** What the user of one request may read. The rule of a table is called once, when the table is first needed. */
export class Rights {
  readonly #grants = new Map<string, Grant>();

  constructor(
    readonly policy: Policy,
    readonly user: User,
  ) {}

  /** The user's grant for a table. @param table must have an access rule */
  of(table: string): Grant {
    let grant = this.#grants.get(table);
    if (grant === undefined) this.#grants.set(table, (grant = this.policy.grant(table, this.user)));
    return grant;
  }

  /** The values of a row's primary key. */
  keyOf(table: string, row: Row): unknown[] {
    return this.policy.tables.get(table)!.primaryKey.map((field) => row[field]);
  }
}

/** A row without some fields; the row itself if there are none. */
export function without(row: Row, fields: readonly string[]): Row {
  if (fields.length === 0) return row;
  // Assigning to this name would set the prototype.
  if (Object.hasOwn(row, '__proto__'))
    return Object.fromEntries(Object.entries(row).filter(([name]) => !fields.includes(name)));
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(row)) if (!fields.includes(name)) copy[name] = row[name];
  return copy;
}
