import { createQuery, selectionOf, type Condition, type Query, type Selection } from '../../query.js';
import { limitExceeded } from '../http/problems.js';
import type { ServerLimits } from '../limits.js';
import { checkFields } from './check-fields.js';
import type { Row } from './policy.js';
import { restrict } from './restrict.js';
import { without, type Rights } from './rights.js';
import { WorkMeter } from './work-meter.js';

export interface GuardOptions {
  /** Replaces the query's own selection, and reads no other tables. */
  readonly selection?: Selection;
  /** Replaces the user's rules. */
  readonly ruleOf?: ((table: string) => Condition) | undefined;
  readonly meter?: WorkMeter;
}

/** The query of a client, checked against the rights of its user. */
export class UserQuery {
  /** As the client has asked. It must run only through `guarded`. */
  readonly selection: Selection;
  readonly tables: readonly string[];
  /** Equal for queries that have the same result in every state: it covers the rules of all their tables. */
  readonly key: string;
  readonly #data: Query['data'];

  /** @throws `ProblemError` if the query is invalid or uses a hidden field */
  constructor(
    data: unknown,
    readonly rights: Rights,
    readonly limits: ServerLimits,
  ) {
    const query = rights.policy.parse(data);
    this.#data = query.data;
    this.selection = selectionOf(query)!;
    this.tables = [...checkFields(this.selection, rights)].sort();
    this.key = `[${[query.key, ...this.tables.map((table) => rights.of(table).key)].join()}]`;
  }

  /** A query that reads only visible rows, within the limits on work. Its rows still have their hidden fields. */
  guarded(options: GuardOptions = {}): Query {
    const { selection = this.selection, meter = new WorkMeter(this.limits) } = options;
    const { ruleOf = (table) => this.rights.of(table).where } = options;
    // One row more than is allowed shows that there are too many.
    const limited = { ...selection, limit: Math.min(selection.limit, this.limits.rowsPerQuery + 1) };
    const guard = (table: string, where: Condition): Condition => ({
      kind: 'and',
      of: [meter.time, ruleOf(table), meter.work, where],
    });
    return createQuery(restrict(limited, guard), this.#data);
  }

  /** Removes the hidden fields from a result of `guarded`. @throws `ProblemError` if it has too many rows */
  present(result: unknown): unknown {
    let rows = 0;
    const presentAll = (selection: Selection, value: unknown): unknown => {
      const { table, group, with: included } = selection;
      const hidden = group === undefined ? this.rights.of(table).hidden : [];
      const presentRow = (row: Row): Row => {
        if (++rows > this.limits.rowsPerQuery) throw limitExceeded(this.limits, 'rowsPerQuery');
        if (included.length === 0) return without(row, hidden);
        const related = included.map((one) => [one.name, presentAll(one, row[one.name])] as const);
        return { ...without(row, hidden), ...Object.fromEntries(related) };
      };
      return Array.isArray(value) ? value.map(presentRow) : value === null ? null : presentRow(value as Row);
    };
    return presentAll(this.selection, result);
  }
}
