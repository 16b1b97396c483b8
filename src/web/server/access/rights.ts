import { equalPlain, getOwn, isPlainObject, MemoirError, type Tables, type View } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import { compileTest, readerOf, type Path, type Run } from '../../../query/facade.js';
import { ProblemError } from '../http/problems.js';
import type { Hidden } from './nested-fields.js';
import type { Grant, Policy, Row } from './policy.js';
import { tablesIn } from './restrict.js';

/** What the user of one request may read. The rule of a table is called once, when the table is first needed. */
export class Rights {
  readonly #grants = new Map<string, Grant>();
  readonly #pastGrants = new Map<string, boolean>();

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

  /** True if the user may read a row in the state of a run, also within a row of `topN`. False if its rule fails. */
  mayRead(table: string, row: Row, run: Run): boolean {
    const { tables } = this.policy;
    try {
      if (tables.has(table) && run.once(this.of(table), () => compileTest(this.of(table).where))(row, run)) return true;
      return tables.entries().some(([name, { nests }]) => {
        if (nests?.table !== table) return false;
        const group = readerOf(run.view, name).scan({ prefix: nests.repeated.map((field) => row[field]) });
        return [...group].some((ranked) => equalPlain(ranked[nests.field], row) && this.mayRead(name, ranked, run));
      });
    } catch {
      // The command must still get its answer. Reading the table reports the error.
      return false;
    }
  }

  /** True if the user may read the old versions and deleted rows of a table. */
  hasPast(table: string): boolean {
    if (!this.#pastGrants.has(table)) this.#pastGrants.set(table, this.policy.grantsPast(table, this.user));
    return this.#pastGrants.get(table)!;
  }

  /** @param path the field of the request that asks for the past @throws `ProblemError` unless `hasPast` for all */
  checkPast(tables: readonly string[], path: string): void {
    const denied = tables.find((table) => !this.hasPast(table));
    if (denied === undefined) return;
    const detail =
      `the user may not read the past of ${denied}: read its current rows with query, or follow them with sync. ` +
      `To grant the past, set access.${denied}.past`;
    throw new ProblemError(403, { code: 'OptionInvalid', reason: 'PastDenied', detail, path });
  }

  /** @throws `ProblemError` if the rule of one of the tables reads a projection that is stale in the current state */
  checkProjections(tables: Iterable<string>, present: View<Tables>): void {
    const related = [...tables].flatMap((table) => tablesIn(this.of(table).where));
    try {
      for (const table of related) void present[table]!.size;
    } catch (error) {
      if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
      throw staleRuleError().causedBy(error);
    }
  }

  /** The values of a row's primary key. */
  keyOf(table: string, row: Row): unknown[] {
    return this.policy.tables.get(table)!.primaryKey.map((field) => row[field]);
  }
}

export function staleRuleError(): ProblemError {
  const detail = 'an access rule reads a projection that is not up to date: send the request again';
  return new ProblemError(503, { code: 'ProjectionStale', detail, retryAfter: 1 });
}

/** The hidden fields, named as in `hide`. */
export function namesOf({ fields, nested }: Hidden): readonly string[] {
  return [...fields, ...nested.map((path) => path.join('.'))];
}

/** A row without its hidden fields; the row itself if there are none. */
export function withoutHidden(row: Row, { fields, nested }: Hidden): Row {
  return nested.reduce(withoutPath, without(row, fields));
}

/** A row without the value at a path; the row itself if it has none there. */
export function withoutPath(row: Row, [name, ...rest]: Path): Row {
  if (!Object.hasOwn(row, name!)) return row;
  if (rest.length === 0) return without(row, [name!]);
  const value = getOwn(row, name!);
  const visible = isPlainObject(value) ? withoutPath(value, rest) : value;
  return visible === value ? row : { ...row, [name!]: visible };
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
