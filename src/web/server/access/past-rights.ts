// Decides which past versions of rows a user may see. A version is visible if it meets the user's present rule, and so
// does the last version of the same row: the present one, or the one that was deleted. `past-rule.ts` says how related
// rows count. Both versions of a deleted row must also have met the rule just before the deletion, and the related rows
// of the same batch grant. If the key was inserted again, as by an undo, its newest row must be visible, too
// (docs/design/the-past.md#access-to-the-past).
//
// Invariants:
// - Routes get old versions only through this class, which refuses a table whose past the user may not read.
// - Neither a delete nor an insert that reuses a key can make a hidden version visible.
// - In the present state, the visible rows are those that meet the rule.

import { equalPlain, type Steps, type Tables, type View } from '../../../core/facade.js';
import {
  ALWAYS,
  compileCondition,
  compileTest,
  retried,
  Run,
  type Condition,
  type RunMeter,
} from '../../../query/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { Requester } from '../resources/state-reader.js';
import { compileEarlierRule, type EarlierTest } from './earlier-rule.js';
import type { Removal } from './key-timeline.js';
import { LaterChanges } from './later-changes.js';
import { PastRuleCompiler, type PastTest } from './past-rule.js';
import type { Hidden } from './nested-fields.js';
import type { Row } from './policy.js';
import { tablesIn } from './restrict.js';
import { withoutHidden, type Rights } from './rights.js';
import { ownParts } from './rule-tests.js';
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
  /** Tests the conditions that read no related rows. */
  readonly own: (row: Row) => boolean;
  /** The tables that the rule reads through relations. A deleted row is also tested with their rows of that time. */
  readonly related: readonly string[];
  /** Compiled on first use, since it makes `LaterChanges` keep more. */
  earlier?: EarlierTest;
}

export class PastRights {
  readonly #parts: ReadParts;
  readonly #rights: Rights;
  readonly #later: LaterChanges;
  readonly #compiler: PastRuleCompiler;
  readonly #rules = new Map<string, Rule>();
  readonly #tests = new SuspendingTests();
  /** The head when the request began. */
  readonly #firstHead: number;
  #run: Run | undefined;

  constructor(parts: ReadParts, request: Requester, rights: Rights) {
    this.#parts = parts;
    this.#rights = rights;
    this.#firstHead = parts.store.head;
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
    if (before === undefined) return false;
    const deletedAt = (yield* this.#testedDeletion(table, before, offset - 1))?.offset;
    if (deletedAt !== undefined && !(yield* this.#metAt(table, before, offset - 1))) return false;
    if (!(yield* this.#meets(table, before, offset - 1, deletedAt))) return false;
    return after === undefined || !(yield* this.#meets(table, after, offset, deletedAt));
  }

  /**
   * True if the row was visible just before its batch, and has gone with related rows. `hasLeft` misses that, because
   * deleted rows grant nothing. A batch from before the request also needs the user's current rights.
   *
   * @param deletedFrom the tables from which the batch deletes rows
   */
  *hasLeftByCascade(
    table: string,
    { before, after }: Versions,
    offset: number,
    deletedFrom: ReadonlySet<string>,
  ): Steps<boolean> {
    const { own, related } = this.#rule(table);
    // An open stream may read a delete only after later batches have deleted the related rows.
    const isLateDelete = after === undefined && offset > this.#firstHead && offset < this.#present.offset;
    if (before === undefined || !related.some((name) => isLateDelete || deletedFrom.has(name))) return false;
    if (!own(before)) return false;
    if (!(yield* this.#metAt(table, before, offset - 1))) return false;
    if (offset <= this.#firstHead && !(yield* this.#meets(table, before, offset - 1, offset))) return false;
    if (after === undefined) return true;
    return !(yield* this.#metAt(table, after, offset)) && !(yield* this.#isVisible(table, after, offset));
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
    if (!(yield* this.#isRowVisible(table, version, offset))) return false;
    if (offset === this.#present.offset) return true;
    return yield* this.#isSuccessorVisible(table, this.#rights.keyOf(table, version), offset);
  }

  /** False if the row that had a key at an offset was deleted, and the newest row with that key is hidden. */
  *#isSuccessorVisible(table: string, key: readonly unknown[], offset: number): Steps<boolean> {
    const timeline = (yield* this.#later.ofKey(table, key, offset)).of(key);
    const deletion = timeline.deleteAfter(offset);
    if (deletion === undefined) return true;
    const now = this.#presentRow(table, key);
    if (now !== undefined) return yield* this.#meets(table, now, this.#present.offset);
    const last = timeline.lastDelete!;
    if (last === deletion) return true;
    // A deleted row has only the fields that the rule reads.
    const { primaryKey } = this.#rights.policy.tables.get(table)!;
    const keyFields = Object.fromEntries(primaryKey.map((field, i) => [field, key[i]]));
    return yield* this.#isRowVisible(table, { ...keyFields, ...last.row }, last.offset - 1);
  }

  #presentRow(table: string, key: readonly unknown[]): Row | undefined {
    const { bare } = this.#rights.policy.tables.get(table)!;
    return this.#present[table]!.get(bare ? key[0] : key) as Row | undefined;
  }

  /** Tests a version and the last one of the same row, whatever has become of its key since. */
  *#isRowVisible(table: string, version: Row, offset: number): Steps<boolean> {
    const deletion = yield* this.#testedDeletion(table, version, offset);
    if (deletion !== undefined) return yield* this.#isVisibleAfter(deletion, table, version, offset);
    if (!(yield* this.#meets(table, version, offset))) return false;
    const key = this.#rights.keyOf(table, version);
    const now = this.#presentRow(table, key);
    if (now === version || offset === this.#present.offset) return true;
    const deleted = (yield* this.#later.ofKey(table, key, offset)).of(key).deleteAfter(offset);
    if (deleted !== undefined) return yield* this.#meets(table, deleted.row, deleted.offset - 1);
    // Hide a row that vanished without a logged delete, as in a projection's gap: its last version is unknown.
    return now !== undefined && (yield* this.#meets(table, now, this.#present.offset));
  }

  /** The deletion of a row after the state at an offset. Undefined if there is none, or the rule has no relations. */
  *#testedDeletion(table: string, version: Row, offset: number): Steps<Removal | undefined> {
    const { related, own } = this.#rule(table);
    if (related.length === 0 || offset === this.#present.offset || !own(version)) return undefined;
    const key = this.#rights.keyOf(table, version);
    return (yield* this.#later.ofKey(table, key, offset)).of(key).deleteAfter(offset);
  }

  /** True if a version of a deleted row and its last one meet the rule, both just before the deletion and now. */
  *#isVisibleAfter(
    { row: last, offset: deletedAt }: Removal,
    table: string,
    version: Row,
    offset: number,
  ): Steps<boolean> {
    return (
      (yield* this.#metAt(table, last, deletedAt - 1)) &&
      (yield* this.#metAt(table, version, deletedAt - 1)) &&
      (yield* this.#meets(table, version, offset, deletedAt)) &&
      (yield* this.#meets(table, last, deletedAt - 1, deletedAt))
    );
  }

  /**
   * True if a row version meets the access rule now.
   *
   * @param offset the offset of a state that has this version
   * @param deletedAt the offset of a batch whose deleted rows also grant; call `#metAt` for the table first
   */
  *#meets(table: string, version: Row, offset: number, deletedAt?: number): Steps<boolean> {
    const { plain, past } = this.#rule(table);
    const run = this.#run!;
    if (deletedAt === undefined) {
      // Try the cheap test first, to avoid reading the log for rows that the user cannot see anyway.
      if (!(yield* retried(() => plain(version, run)))) return false;
      if (offset === this.#present.offset) return true;
    }
    return past === undefined || (yield* past(version, { run, offset, rowOffset: offset, deletedAt }));
  }

  /** True if a row version meets the access rule with the related rows of the state at an offset. */
  #metAt(table: string, version: Row, offset: number): Steps<boolean> {
    const rule = this.#rule(table);
    if (rule.earlier === undefined) {
      rule.earlier = this.#compileEarlier(table);
      this.#later.update(this.#present.offset);
    }
    return rule.earlier(version, { run: this.#run!, offset });
  }

  #compileEarlier(table: string): EarlierTest {
    return compileEarlierRule(this.#parts.policy, this.#later, table, this.#rights.of(table).where);
  }

  #rule(table: string): Rule {
    const known = this.#rules.get(table);
    if (known !== undefined) return known;
    this.#rights.checkPast([table], 'table');
    const { where } = this.#rights.of(table);
    const allowsAll = where.kind === 'and' && where.of.length === 0;
    const related = tablesIn(where);
    const rule: Rule = {
      plain: compileTest(where),
      past: allowsAll ? undefined : this.#compiler.compile(table, where),
      own: compileCondition({ kind: 'and', of: ownParts(where) }),
      related,
    };
    // Compile it now, or the later changes would be read twice.
    if (related.length > 0) rule.earlier = this.#compileEarlier(table);
    this.#rules.set(table, rule);
    this.#later.update(this.#present.offset);
    return rule;
  }
}

/** A change between the versions that a user may see, without hidden fields. Undefined if nothing else differs. */
export function visibleChange(hidden: Hidden, versions: Versions): VisibleChange | undefined {
  const before = versions.before && withoutHidden(versions.before, hidden);
  const after = versions.after && withoutHidden(versions.after, hidden);
  if (before === undefined) return after && { kind: 'insert', before, after };
  if (after === undefined) return { kind: 'delete', before, after };
  return equalPlain(before, after) ? undefined : { kind: 'update', before, after };
}
