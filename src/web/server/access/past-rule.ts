// Tests a past version of a row against a rule. Related rows count as they are now, with two exceptions:
//
// - A link that grants access leads nowhere if its value is a key that has been inserted since the link was made. That
//   key names another row than the one that was meant.
// - A link that denies access, under an odd number of negations, also finds the rows that have been deleted since the
//   version, as they last were. If an erasure may have removed such a row or the link to it, it counts as found.
//
// Both exceptions only hide rows: a version that fails the plain rule fails here too, and no delete makes one pass.

import type { Steps, Tables, View } from '../../../core/facade.js';
import {
  compileCondition,
  compileSteps,
  idBytes,
  idOfAll,
  type Condition,
  type Link,
  type Run,
} from '../../../query/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { KeyTimeline } from './key-timeline.js';
import type { LaterChanges } from './later-changes.js';
import { linkKeys, type LinkedKey, type LinkKeys } from './link-keys.js';
import type { Erasure } from './past-erasures.js';
import type { Row } from './policy.js';
import { linksIn } from './restrict.js';
import { linkValues } from './table-timeline.js';

interface TestContext {
  /** Reads the current state. */
  readonly run: Run;
  /** The offset of the row version that is tested. */
  readonly offset: number;
  /** True if the tested row comes from the current state. */
  readonly isPresentRow: boolean;
}

export type PastTest = (row: Row, context: TestContext) => Steps<boolean>;

/** Tests whether a link leads to a row. @param since when the link was made, or `context.offset` if later */
type LinkTest = (values: readonly unknown[], since: number, context: TestContext) => Steps<boolean>;

/** The estimated memory for one cached result of a link test, in bytes. */
const RESULT_BYTES = 100;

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
    if (where.kind === 'has') return this.#has(table, where.link, isDenying);
    if (where.kind === 'not') return negated(this.compile(table, where.of, !isDenying));
    if (!('of' in where) || linksIn(where).length === 0) return asSteps(compileCondition(where));
    const tests = where.of.map((inner) => this.compile(table, inner, isDenying));
    return where.kind === 'or' ? anyOf(tests) : negated(anyOf(tests.map(negated)));
  }

  #has(source: string, link: Link, isDenying: boolean): PastTest {
    const keys = linkKeys(this.#parts.policy, source, link);
    this.#needLink(source, link.from);
    this.#needLink(link.table, link.key);
    const leadsToRow = isDenying ? this.#denying(source, link, keys) : this.#granting(link, keys);
    const wasUnlinked = isDenying ? this.#mayBeUnlinked(source, link) : undefined;
    const timelineOf = (row: Row, offset: number) => this.#timelineOf(source, row, offset);
    const newResults = () => ({ offset: NaN, bytes: 0, byId: new Map<unknown, boolean>() });
    return function* (row, context) {
      const { run, offset, isPresentRow } = context;
      const values = linkValues(row, link.from);
      if (values === undefined) return wasUnlinked !== undefined && (yield* wasUnlinked(offset));
      const since = isPresentRow ? Math.max(offset, (yield* timelineOf(row, offset)).lastSet(link.from)) : offset;
      const results = run.once(newResults, newResults);
      if (results.offset !== offset) {
        run.meter.allocate(-results.bytes);
        Object.assign(results, { offset, bytes: 0, byId: new Map() });
      }
      const id = idOfAll([since, ...values]);
      if (!results.byId.has(id)) {
        results.byId.set(id, yield* leadsToRow(values, since, context));
        results.bytes += RESULT_BYTES + idBytes(id);
        run.meter.allocate(RESULT_BYTES + idBytes(id));
      }
      return results.byId.get(id)!;
    };
  }

  #granting(link: Link, { keys, isUnique }: LinkKeys): LinkTest {
    const later = this.#later;
    for (const { table } of keys) this.#needLink(table, this.#primaryKey(table));
    const read = compileSteps({ ...link, limit: linksIn(link.where).length === 0 ? 1 : Infinity });
    const test = this.compile(link.table, link.where, false);
    const timelineOf = (row: Row, offset: number) => this.#timelineOf(link.table, row, offset);
    return function* (values, since, { run, offset }) {
      const rows = yield* read(run, values as never);
      for (const linked of rows.length > 0 ? keys : []) {
        const key = keyIn(values, linked);
        if ((yield* later.ofKey(linked.table, key, offset)).of(key).lastSet() > since) return false;
      }
      for (const row of rows) {
        if (run.meter.isDue()) yield;
        if (isUnique && (yield* timelineOf(row, offset)).lastSet(link.key) > since) continue;
        if (yield* test(row, { run, offset, isPresentRow: true })) return true;
      }
      return false;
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
      const hasMatch = function* (rows: Iterable<Row>, isPresentRow: boolean): Steps<boolean> {
        for (const row of rows) {
          if (run.meter.isDue()) yield;
          if (yield* test(row, { run, offset, isPresentRow })) return true;
        }
        return false;
      };
      if (yield* hasMatch(yield* read(run, values as never), true)) return true;
      const timeline =
        target === undefined
          ? (yield* later.ofAll(offset)).tables.get(link.table)!
          : yield* later.ofKey(link.table, keyIn(values, target), offset);
      if (yield* hasMatch(timeline.removedAfter(offset, link.key, values), false)) return true;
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

/** The parts of a condition that must all hold, and that read no other row. */
export function ownParts(where: Condition): readonly Condition[] {
  if (where.kind === 'and') return where.of.flatMap(ownParts);
  return linksIn(where).length === 0 ? [where] : [];
}

/** The fields of its own row that a condition compares. */
function fieldsIn(where: Condition): readonly string[] {
  if ('path' in where) return where.path.slice(0, 1);
  return 'of' in where ? [where.of].flat().flatMap(fieldsIn) : [];
}

function keyIn(values: readonly unknown[], { indexes }: LinkedKey): unknown[] {
  return indexes.map((index) => values[index]);
}

function asSteps(test: (row: Row) => boolean): PastTest {
  // oxlint-disable-next-line require-yield -- a test of the row alone needs no pause
  return function* (row) {
    return test(row);
  };
}

function negated(test: PastTest): PastTest {
  return function* (row, context) {
    return !(yield* test(row, context));
  };
}

function anyOf(tests: readonly PastTest[]): PastTest {
  return function* (row, context) {
    for (const test of tests) if (yield* test(row, context)) return true;
    return false;
  };
}
