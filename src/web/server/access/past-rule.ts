// Tests a past version of a row against a rule. Related rows count as they are now, with two exceptions:
//
// - A link that grants access leads nowhere if its value is a key that has been inserted since the link was made. That
//   key names another row than the one that was meant.
// - A link that denies access, under an odd number of negations, also finds the rows that have been deleted since the
//   version, as they last were. If an erasure may have removed such a row or the link to it, it counts as found.
//
// Both exceptions only hide rows: a version that fails the plain rule fails here too, and no delete makes one pass.
//
// With `deletedAt`, the rows that were deleted in that batch also grant, as they last were. That needs the old versions
// which `compileEarlierRule` registers for the same rule.

import type { Steps, Tables, View } from '../../../core/facade.js';
import { compileSteps, type Condition, type Link } from '../../../query/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { KeyTimeline } from './key-timeline.js';
import type { LaterChanges } from './later-changes.js';
import { keyIn, linkKeys, type LinkKeys } from './link-keys.js';
import type { Erasure } from './past-erasures.js';
import type { Row } from './policy.js';
import { linksIn } from './restrict.js';
import { compileRule, fieldsIn, linkCache, ownParts, someRow, type RowTest, type TestContext } from './rule-tests.js';
import { linkValues } from './table-timeline.js';

interface PastContext extends TestContext {
  /** The offset of the state that the tested row comes from: `offset`, a later one, or `PRESENT`. */
  readonly rowOffset: number;
  /** If set, the related rows that the batch at this offset has deleted grant access, too. */
  readonly deletedAt: number | undefined;
}

export type PastTest = RowTest<PastContext>;

/** Tests whether a link leads to a row. @param since when the link was made, or `context.offset` if later */
type LinkTest = (values: readonly unknown[], since: number, context: PastContext) => Steps<boolean>;

const PRESENT = Infinity;

export class PastRuleCompiler {
  readonly #parts: ReadParts;
  readonly #later: LaterChanges;

  /** @param later the tests register the tables and fields that they need with it */
  constructor(parts: ReadParts, later: LaterChanges) {
    this.#parts = parts;
    this.#later = later;
  }

  compile(table: string, where: Condition, isDenying = false): PastTest {
    const { fields } = this.#later.needsOf(table);
    for (const field of fieldsIn(where)) fields.add(field);
    return compileRule(where, (link, denies) => this.#has(table, link, denies), isDenying);
  }

  #has(source: string, link: Link, isDenying: boolean): PastTest {
    const keys = linkKeys(this.#parts.policy, source, link);
    this.#needLink(source, link.from);
    this.#needLink(link.table, link.key);
    const leadsToRow = isDenying ? this.#denying(source, link, keys) : this.#granting(link, keys);
    const wasUnlinked = isDenying ? this.#mayBeUnlinked(source, link) : undefined;
    const timelineOf = (row: Row, offset: number) => this.#timelineOf(source, row, offset);
    const cached = linkCache();
    return function* (row, context) {
      const { offset, rowOffset, deletedAt = 0 } = context;
      const values = linkValues(row, link.from);
      if (values === undefined) return wasUnlinked !== undefined && (yield* wasUnlinked(offset));
      const linkedAt = rowOffset === offset ? 0 : (yield* timelineOf(row, offset)).lastSet(link.from, rowOffset);
      const since = Math.max(offset, linkedAt);
      return yield* cached(context, [since, deletedAt, ...values], () => leadsToRow(values, since, context));
    };
  }

  #granting(link: Link, { keys, isUnique, target }: LinkKeys): LinkTest {
    const later = this.#later;
    for (const { table } of keys) this.#needLink(table, this.#primaryKey(table));
    const read = compileSteps({ ...link, limit: linksIn(link.where).length === 0 ? 1 : Infinity });
    // A row that grants only through a deleted one fails the nested links of `read`.
    const readMore = compileSteps({ ...link, where: { kind: 'and', of: ownParts(link.where) }, limit: Infinity });
    const test = this.compile(link.table, link.where, false);
    const timelineOf = (row: Row, offset: number) => this.#timelineOf(link.table, row, offset);

    function* grants(
      rows: readonly Row[],
      values: readonly unknown[],
      since: number,
      context: PastContext,
    ): Steps<boolean> {
      const { run, offset, rowOffset } = context;
      for (const linked of rows.length > 0 ? keys : []) {
        const key = keyIn(values, linked);
        if ((yield* later.ofKey(linked.table, key, offset)).of(key).lastSet([], rowOffset) > since) return false;
      }
      for (const row of rows) {
        if (run.meter.isDue()) yield;
        if (isUnique && (yield* timelineOf(row, offset)).lastSet(link.key, rowOffset) > since) continue;
        if (yield* test(row, context)) return true;
      }
      return false;
    }

    return function* (values, since, context) {
      const { run, deletedAt } = context;
      const current = yield* (deletedAt === undefined ? read : readMore)(run, values as never);
      if (yield* grants(current, values, since, { ...context, rowOffset: PRESENT })) return true;
      if (deletedAt === undefined) return false;
      const rowOffset = deletedAt - 1;
      const { oldVersions } = yield* later.ofLink(link.table, target, values, rowOffset);
      const versions = oldVersions.at(rowOffset, link.key, values);
      const deleted = versions
        .filter(({ offset, isDeleted }) => isDeleted && offset === deletedAt)
        .map(({ row }) => row);
      return yield* grants(deleted, values, since, { ...context, rowOffset });
    };
  }

  #denying(source: string, link: Link, keys: LinkKeys): LinkTest {
    const later = this.#later;
    const { target } = keys;
    const needs = later.needsOf(link.table);
    needs.lookups.set(JSON.stringify(link.key), link.key);
    if (keys.isUnique) for (const field of link.key) needs.naming.add(field);
    const limit = linksIn(link.where).length === 0 ? 1 : Infinity;
    const read = compileSteps({ ...link, where: { kind: 'and', of: ownParts(link.where) }, limit });
    const test = this.compile(link.table, link.where, true);
    const mayBeErased = this.#mayBeErased(source, link, keys);
    return function* (values, since, context) {
      const { run, offset } = context;
      if (yield* someRow(yield* read(run, values as never), test, { ...context, rowOffset: PRESENT })) return true;
      const removed = (yield* later.ofLink(link.table, target, values, offset)).removedAfter(offset, link.key, values);
      if (yield* someRow(removed, test, { ...context, rowOffset: offset })) return true;
      return yield* mayBeErased(values, since, context);
    };
  }

  /** Tests whether a link's target may have been erased. Only the erasure's batch, which names tables, shows that. */
  #mayBeErased(source: string, link: Link, { target, leadsToChildren }: LinkKeys): LinkTest {
    const later = this.#later;
    const { store, policy } = this.#parts;
    const { bare, isDerived = false } = policy.allTables.get(link.table)!;
    return function* (values, since, { run, offset }) {
      if (!isDerived && store.lastErasure <= offset) return false;
      if (!isDerived && target !== undefined) {
        const key = keyIn(values, target);
        const existsNow = (run.view as View<Tables>)[link.table]!.get(bare ? key[0] : key) !== undefined;
        if ((yield* later.ofKey(link.table, key, offset)).of(key).existedAt(since, existsNow)) return false;
      }
      // Ignore children that were erased with their parent: they could deny access only to that parent.
      const isHarmless = (one: Erasure): boolean => leadsToChildren && one.isOfRow && one.target === source;
      const { erasures } = yield* later.ofAll(offset);
      return erasures.some((one) => one.offset > offset && one.tables.includes(link.table) && !isHarmless(one));
    };
  }

  /** Tests whether an erasure may have cleared a link. It nulls `setNull` references in old row versions, too. */
  #mayBeUnlinked(source: string, link: Link): ((offset: number) => Steps<boolean>) | undefined {
    const later = this.#later;
    const { store } = this.#parts;
    if (!later.needsOf(source).unlinkable.some((field) => link.from.includes(field))) return undefined;
    return function* (offset) {
      if (store.lastErasure <= offset) return false;
      const { erasures } = yield* later.ofAll(offset);
      const ofRows = erasures.filter(({ isOfRow }) => isOfRow);
      return ofRows.some((one) => one.offset > offset && [source, link.table].every((t) => one.tables.includes(t)));
    };
  }

  *#timelineOf(table: string, row: Row, offset: number): Steps<KeyTimeline> {
    const key = this.#primaryKey(table).map((field) => row[field]);
    return (yield* this.#later.ofKey(table, key, offset)).of(key);
  }

  #needLink(table: string, linkFields: readonly string[]): void {
    const { fields, linked } = this.#later.needsOf(table);
    for (const field of linkFields) for (const set of [fields, linked]) set.add(field);
  }

  #primaryKey(table: string): readonly string[] {
    return this.#parts.policy.allTables.get(table)!.primaryKey;
  }
}
