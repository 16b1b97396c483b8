// A tracker collects the rows of a source that a batch may have changed for a query: those that the batch wrote, and
// those that are joined to changed rows by the condition or by a column. For the latter, it has a tracker for each
// link, and follows the link backwards from the rows that this one reports.
//
// Its owner must:
// 1. Add `watcher` to routes that every row it needs will pass. The tracker adds the routes of its links itself.
// 2. Call `take` once for each batch that has scheduled the query, after routing and after its own calls of `touch`.
//
// The owner can rely on this:
// - `take` returns every row that passed one of those routes before or after the batch wrote it. It also returns every
//   row that, through a change of related rows, has begun or ceased to match, or matches and has another value in a
//   column. The tracker of a link may leave out rows that nothing in the query is joined to.
// - It returns each row once, as it was before the batch and as it is after it. It may also return rows that have not
//   changed, or that meet the condition in neither state.
// - The tracker keeps no rows between batches.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { runStepsNow, type Steps } from '../../platform/async/steps.js';
import type { Column, Condition, Link, Source } from '../checked-query.js';
import { conjunctsOf, linksOf } from '../engine/condition.js';
import { compileColumn } from '../engine/groups.js';
import { each } from '../engine/pausing.js';
import { compileSteps, compileTest, type ReadRows } from '../engine/read.js';
import { ENTRY_BYTES, readerOf, Run } from '../engine/run.js';
import { compileKey, idBytes, idOf, idOfAll } from '../engine/values.js';
import type { Router, Watcher } from './router.js';
import { routesOf } from './routes.js';
import { changedRow, type ChangedRow, type Step } from './step.js';

/** What the parts of one live query have in common. */
export interface QueryContext {
  readonly router: Pick<Router, 'add'>;
  /** Called when the query ends. */
  readonly cleanups: (() => void)[];
  /** Schedules an update. Returns false if the result already includes the batch that is being routed. */
  schedule(): boolean;
}

/** Visits the rows whose related rows have changed in a way that the query can see. */
type LinkTracker = (step: Step, visit: (row: Row) => void) => Steps<void>;

/** A parent's conjunct with more routes than this is not used to route its links, as each link repeats them. */
const PARENT_ROUTES_MAX = 16;

export class Tracker {
  readonly primaryKey: readonly string[];
  readonly idOf: (row: Row) => unknown;
  readonly matches: (row: Row, run: Run) => boolean;
  readonly #context: QueryContext;
  readonly #table: string;
  readonly #isBare: boolean;
  readonly #links: readonly LinkTracker[];
  #changes = new Map<unknown, ChangedRow>();

  /** @param reachable for the tracker of a link: conditions that hold for the rows which the query is joined to */
  constructor(
    context: QueryContext,
    { table, where }: Source,
    columns: readonly Column[],
    view: object,
    reachable: readonly Condition[] = [],
  ) {
    const { primaryKey, bare } = readerOf(view, table).statistics.definition;
    this.primaryKey = primaryKey;
    this.#context = context;
    this.#table = table;
    this.#isBare = bare;
    this.idOf = compileRowId(this.primaryKey);
    this.matches = compileTest(where);
    const local = conjunctsOf(where).filter((part) => linksOf(part).length === 0);
    const routable = local.filter((part) => routesOf(part).length <= PARENT_ROUTES_MAX);
    const parent: Parent = { table, local, reachable: [...routable, ...reachable] };
    const links = linksOf(where).map((link) => trackLink(context, parent, link, [], view));
    for (const column of columns) {
      const [link, ...via] = column.via;
      const inner = column.isCount && via.length === 0 ? [] : [{ ...column, via }];
      if (link !== undefined) links.push(trackLink(context, parent, link, inner, view));
    }
    this.#links = links;
  }

  // Defined outside the constructor, where a closure would keep the initial view alive.
  readonly watcher: Watcher = (change) => {
    const isNeeded = this.#context.schedule();
    if (isNeeded) this.#changes.set(this.idOf(changedRow(change)), change);
  };

  /** Marks an unwritten row of the result as changed. Does nothing if the batch has already changed the row. */
  touch(id: unknown, row: Row): void {
    if (!this.#changes.has(id)) this.#changes.set(id, { before: row, after: row });
  }

  /** Returns the rows by id, and forgets them. They need not meet the condition. */
  *take(step: Step): Steps<ReadonlyMap<unknown, ChangedRow>> {
    const changes = this.#changes;
    for (const visitAffected of this.#links) {
      yield* visitAffected(step, (row) => {
        const id = this.idOf(row);
        changes.set(id, { before: this.#versionIn(step.before, row), after: row });
        step.after.meter.allocate(2 * ENTRY_BYTES + idBytes(id));
      });
    }
    if (changes.size > 0) this.#changes = new Map();
    return changes;
  }

  /** Finds the version that a row has in another state. */
  #versionIn({ view }: Run, row: Row): Row | undefined {
    const { primaryKey } = this;
    return readerOf(view, this.#table).get(this.#isBare ? row[primaryKey[0]!] : primaryKey.map((field) => row[field]));
  }
}

function compileRowId(primaryKey: readonly string[]): (row: Row) => unknown {
  const [first] = primaryKey as [string];
  if (primaryKey.length === 1) return (row) => idOf(row[first]);
  return (row) => idOfAll(primaryKey.map((field) => row[field]));
}

/** The source that a link starts from. */
interface Parent {
  readonly table: string;
  /** The parts of its condition that read no other row. */
  readonly local: readonly Condition[];
  /** Some conditions that its rows meet if the query needs them, for the routes of its links. */
  readonly reachable: readonly Condition[];
}

/**
 * @param columns what the parent reads of the related rows, besides whether they exist
 * @param view the state in which the query starts
 */
function trackLink(
  context: QueryContext,
  parent: Parent,
  link: Link,
  columns: readonly Column[],
  view: object,
): LinkTracker {
  const hasParent: Condition = { kind: 'has', link: reversed(link, parent, parent.reachable) };
  const tracker = new Tracker(context, link, columns, view, [hasParent]);
  for (const route of routesOf({ kind: 'and', of: [link.where, hasParent] }))
    context.cleanups.push(context.router.add(link.table, route, tracker.watcher));

  const toParents = reversed(link, parent, parent.local);
  const findParents = compileSteps(toParents);
  checkIndexed(toParents, findParents, view);

  const keyOf = compileKey(link.key);
  const readers = columns.map(compileColumn);
  /** All that a parent can see of a row: its key and its columns. Undefined if the link does not find the row. */
  const visiblePart = (row: Row | undefined, run: Run) => {
    if (row === undefined || !tracker.matches(row, run)) return undefined;
    return { key: keyOf(row), columns: readers.map((read) => read(row, run)) };
  };
  return function* (step, visit) {
    const changes = yield* tracker.take(step);
    if (changes.size === 0) return;
    const keys = new Map<unknown, Key>();
    yield* each(step.after.meter, changes.values(), ({ before, after }) => {
      const parts = [visiblePart(before, step.before), visiblePart(after, step.after)];
      if (equalPlain(parts[0], parts[1])) return;
      for (const part of parts) if (part?.key !== undefined) keys.set(idOfAll(part.key), part.key);
    });
    // Look up parents in the new state only. Any others were written by the batch, and so were routed directly.
    for (const key of keys.values()) {
      if (step.after.meter.isDue()) yield;
      yield* findParents(step.after, key, undefined, Infinity, visit);
    }
  };
}

/** The link from a related row back to those of its parents that meet some conditions. */
function reversed({ from, key }: Link, { table }: Parent, conditions: readonly Condition[]): Link {
  return { table, from: key, key: from, where: { kind: 'and', of: conditions } };
}

/** Looks up an arbitrary key, so that a strict store without the index refuses the query now, not at a later write. */
function checkIndexed({ table, key }: Link, find: ReadRows, view: object): void {
  const isStrict = readerOf(view, table).statistics.filterRows < Infinity;
  const anyKey = key.map(() => '');
  // This read need not pause, because a strict store refuses long reads.
  if (isStrict) runStepsNow(find(new Run(view), anyKey));
}
