import type { Tables, View } from '../../entries/index.js';
import { toWire } from '../../protocol/wire-values.js';
import { compileTest, Run, type Condition } from '../../entries/internal.js';
import type { Row } from './policy.js';
import { linksIn } from './restrict.js';
import { without, type Rights } from './rights.js';

interface Versions {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** A change as a user sees it. A row that becomes visible is inserted, and one that becomes hidden is deleted. */
export interface VisibleChange extends Versions {
  readonly kind: 'insert' | 'update' | 'delete';
}

/** Decides by the present state which past versions of rows a user may see. */
export class PastRights {
  readonly #rights: Rights;
  readonly #present: View<Tables>;
  readonly #run: Run;

  /** @param present must stay open while this is in use */
  constructor(rights: Rights, present: View<Tables>) {
    this.#rights = rights;
    this.#present = present;
    this.#run = new Run(present);
  }

  /** The rule of a table for a query of a past state. Its parts that read no other row are there for the planner. */
  ruleOf(table: string): Condition {
    const { where } = this.#rights.of(table);
    const own = (where.kind === 'and' ? where.of : [where]).filter((part) => linksIn(part).length === 0);
    return { kind: 'and', of: [...own, { kind: 'custom', test: (row) => this.#isVisible(table, row as Row) }] };
  }

  /** Undefined if the user sees no difference. */
  changeOf(table: string, change: Versions): VisibleChange | undefined {
    const { hidden } = this.#rights.of(table);
    const [before, after] = [change.before, change.after].map((row) =>
      row !== undefined && this.#isVisible(table, row) ? without(row, hidden) : undefined,
    );
    if (before === undefined) return after && { kind: 'insert', before, after };
    if (after === undefined) return { kind: 'delete', before, after };
    const isSame = hidden.length > 0 && JSON.stringify(toWire(before)) === JSON.stringify(toWire(after));
    return isSame ? undefined : { kind: 'update', before, after };
  }

  /** True if the row no longer matches the rule after the change. Subscribers need its key to drop it. */
  hasLeft(table: string, { before, after }: Versions): boolean {
    return before !== undefined && this.#meets(table, before) && (after === undefined || !this.#meets(table, after));
  }

  /** The version must meet the rule, and so must the row as it is now, unless it has been deleted. */
  #isVisible(table: string, version: Row): boolean {
    if (!this.#meets(table, version)) return false;
    const key = this.#rights.keyOf(table, version);
    const { bare } = this.#rights.policy.tables.get(table)!;
    const now = this.#present[table]!.get(bare ? key[0] : key) as Row | undefined;
    return now === undefined || now === version || this.#meets(table, now);
  }

  #meets(table: string, row: Row): boolean {
    const { where } = this.#rights.of(table);
    let test = tests.get(where);
    if (test === undefined) tests.set(where, (test = compileTest(where)));
    return test(row, this.#run);
  }
}

/** A stream has new `PastRights` for each batch, with the same rules. */
const tests = new WeakMap<Condition, ReturnType<typeof compileTest>>();
