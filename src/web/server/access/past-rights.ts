// Decides which past versions of rows a user may see. A version is visible if it meets the user's present rule, and so
// does the last version of the same row: the present one, or the one that was deleted. `past-rule.ts` says how related
// rows count.
//
// Invariants:
// - Routes get old versions only through this class, which refuses a table whose past the user may not read.
// - Neither a delete nor an insert that reuses a key can make a hidden version visible.
// - In the present state, the visible rows are those that meet the rule.

import { equalPlain, type Steps, type Tables, type View } from '../../../core/facade.js';
import { ALWAYS, compileTest, retried, Run, type Condition, type RunMeter } from '../../../query/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { Requester } from '../resources/state-reader.js';
import { LaterChanges } from './later-changes.js';
import { ownParts, PastRuleCompiler, type PastTest } from './past-rule.js';
import type { Row } from './policy.js';
import { without, type Rights } from './rights.js';
import { SuspendingTests } from './suspending-tests.js';
import type { Versions } from './table-timeline.js';

/** A change as a user sees it. A row that becomes visible is inserted, and one that becomes hidden is deleted. */
export interface VisibleChange extends Versions {
  readonly kind: 'insert' | 'update' | 'delete';
}

interface Rule {
  /** Tests a row against the rule, using the related rows of the current state. */
  readonly plain: ReturnType<typeof compileTest>;
  /** Undefined if the rule allows all rows. */
  readonly past: PastTest | undefined;
}

export class PastRights {
  readonly #rights: Rights;
  readonly #later: LaterChanges;
  readonly #compiler: PastRuleCompiler;
  readonly #rules = new Map<string, Rule>();
  readonly #tests = new SuspendingTests();
  #run: Run | undefined;

  constructor(parts: ReadParts, request: Requester, rights: Rights) {
    this.#rights = rights;
    this.#later = new LaterChanges(parts, request);
    this.#compiler = new PastRuleCompiler(parts, this.#later);
  }

  /** Sets the present state. Call it, and then the other methods, within the work of `StateReader.present`. */
  judgeBy(present: View<Tables>, meter: RunMeter): void {
    this.#run = new Run(present, meter);
    this.#later.update(present.offset);
  }

  /** A table's access rule for querying a past state. Repeats its row-local conditions, so the planner can use them. */
  ruleOf(table: string, offset: number): Condition {
    if (this.#rule(table).past === undefined) return ALWAYS;
    const test = this.#tests.create((row) => this.#isVisible(table, row, offset));
    return { kind: 'and', of: [...ownParts(this.#rights.of(table).where), { kind: 'custom', test }] };
  }

  /** A change of the batch at an offset. Undefined if the user sees no difference. */
  *changeOf(table: string, { before, after }: Versions, offset: number): Steps<VisibleChange | undefined> {
    // Skip no-op changes, which an erasure leaves in its own batch.
    if (equalPlain(before, after)) return undefined;
    return visibleChange(this.#rights.of(table).hidden, {
      before: before !== undefined && (yield* this.#isVisible(table, before, offset - 1)) ? before : undefined,
      after: after !== undefined && (yield* this.#isVisible(table, after, offset)) ? after : undefined,
    });
  }

  /** True if the row no longer meets the rule after the change. Subscribers need its key to drop it. */
  *hasLeft(table: string, { before, after }: Versions, offset: number): Steps<boolean> {
    if (before === undefined || !(yield* this.#meets(table, before, offset - 1))) return false;
    return after === undefined || !(yield* this.#meets(table, after, offset));
  }

  /** Drops what is not needed for the batches after an offset. Call `judgeBy` before the next use. */
  advance(offset: number): void {
    this.#later.advance(offset);
    this.#run = undefined;
  }

  [Symbol.dispose](): void {
    this.#tests.end();
    this.#later[Symbol.dispose]();
  }

  get #present(): View<Tables> {
    return this.#run!.view as View<Tables>;
  }

  *#isVisible(table: string, version: Row, offset: number): Steps<boolean> {
    if (this.#rule(table).past === undefined) return true;
    if (!(yield* this.#meets(table, version, offset))) return false;
    const key = this.#rights.keyOf(table, version);
    const { bare } = this.#rights.policy.tables.get(table)!;
    const now = this.#present[table]!.get(bare ? key[0] : key) as Row | undefined;
    if (now === version || offset === this.#present.offset) return true;
    const deleted = (yield* this.#later.ofKey(table, key, offset)).of(key).deleteAfter(offset);
    if (deleted !== undefined) return yield* this.#meets(table, deleted.row, deleted.offset - 1);
    // Hide a row that vanished without a logged delete, as in a projection's gap: its last version is unknown.
    return now !== undefined && (yield* this.#meets(table, now, this.#present.offset));
  }

  /** True if a row version meets the access rule. @param offset the offset of a state that has this version */
  *#meets(table: string, version: Row, offset: number): Steps<boolean> {
    const { plain, past } = this.#rule(table);
    const run = this.#run!;
    // Try the cheap test first, to avoid reading the log for rows that the user cannot see anyway.
    if (!(yield* retried(() => plain(version, run)))) return false;
    if (past === undefined || offset === this.#present.offset) return true;
    return yield* past(version, { run, offset, isPresentRow: false });
  }

  #rule(table: string): Rule {
    const known = this.#rules.get(table);
    if (known !== undefined) return known;
    this.#rights.checkPast([table], 'table');
    const { where } = this.#rights.of(table);
    const allowsAll = where.kind === 'and' && where.of.length === 0;
    const past = allowsAll ? undefined : this.#compiler.compile(table, where);
    const rule = { plain: compileTest(where), past };
    this.#rules.set(table, rule);
    this.#later.update(this.#present.offset);
    return rule;
  }
}

/** A change between the versions that a user may see, without hidden fields. Undefined if nothing else differs. */
export function visibleChange(hidden: readonly string[], versions: Versions): VisibleChange | undefined {
  const before = versions.before && without(versions.before, hidden);
  const after = versions.after && without(versions.after, hidden);
  if (before === undefined) return after && { kind: 'insert', before, after };
  if (after === undefined) return { kind: 'delete', before, after };
  return equalPlain(before, after) ? undefined : { kind: 'update', before, after };
}
