import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Column, Condition, Link, Source } from '../checked-query.js';
import { conjunctsOf, linksOf } from '../engine/condition.js';
import { compileColumn } from '../engine/groups.js';
import { compileRead, compileTest } from '../engine/read.js';
import { readerOf, type Run } from '../engine/run.js';
import { compileKey, idOfAll } from '../engine/values.js';
import { distinctKeys, type Router, type Watcher } from './router.js';
import { routesOf } from './routes.js';
import type { RowChange, Step } from './step.js';

/** What the parts of one live query have in common. */
export interface Scope {
  readonly router: Router;
  /** Called when the query ends. */
  readonly cleanups: (() => void)[];
  /** Schedules an update. Returns false if the result already includes the batch that is being routed. */
  schedule(): boolean;
  /** True if subscribers get copies of Dates and bytes. */
  readonly development: boolean;
}

/** Finds the rows whose related rows have changed in a way that the query can see. */
type LinkTracker = (step: Step) => readonly Row[];

/**
 * Collects the rows of a source that a batch may have changed for the query: those that it wrote, and those that are
 * joined to changed rows by the condition or by a column. It keeps nothing between batches.
 */
export class Tracker {
  readonly primaryKey: readonly string[];
  readonly idOf: (row: Row) => unknown;
  readonly matches: (row: Row, run: Run) => boolean;
  /** The caller adds it to the routes of the rows that it needs. */
  readonly watcher: Watcher;
  readonly #table: string;
  readonly #links: readonly LinkTracker[];
  #changes = new Map<unknown, RowChange>();

  /** @param reachable holds for the rows that are joined to a row of the query, if this is a link */
  constructor(
    scope: Scope,
    { table, where }: Source,
    columns: readonly Column[],
    run: Run,
    reachable: readonly Condition[] = [],
  ) {
    const key = (this.primaryKey = readerOf(run.view, table).statistics.definition.primaryKey);
    const [first] = key as [string];
    this.idOf = key.length === 1 ? (row) => idOfAll([row[first]]) : (row) => idOfAll(key.map((field) => row[field]));
    this.matches = compileTest(where);
    this.watcher = (change) => {
      if (scope.schedule()) this.#changes.set(this.idOf(change.after ?? change.before!), change);
    };
    this.#table = table;
    const parent = { table, own: conjunctsOf(where).filter((part) => linksOf(part).length === 0), reachable };
    this.#links = [
      ...linksOf(where).map((link) => trackLink(scope, parent, link, [], run)),
      ...columns.flatMap(({ via: [link, ...via], path }) =>
        link ? trackLink(scope, parent, link, [{ via, path }], run) : [],
      ),
    ];
  }

  /** Adds a row that is part of the result, unless the batch has written it. */
  touch(id: unknown, row: Row): void {
    if (!this.#changes.has(id)) this.#changes.set(id, { before: row, after: row });
  }

  /** Returns the rows by id, and forgets them. They need not meet the condition. */
  take(step: Step): ReadonlyMap<unknown, RowChange> {
    const changes = this.#changes;
    for (const link of this.#links)
      for (const row of link(step)) changes.set(this.idOf(row), step.changeOf(this.#table, row, this.idOf));
    if (changes.size > 0) this.#changes = new Map();
    return changes;
  }
}

/** The source that a link starts from. */
interface Parent {
  readonly table: string;
  /** The parts of its condition that read no other row. */
  readonly own: readonly Condition[];
  readonly reachable: readonly Condition[];
}

function trackLink(
  scope: Scope,
  { table, own, reachable }: Parent,
  link: Link,
  columns: readonly Column[],
  first: Run,
): LinkTracker {
  const back = (of: readonly Condition[]): Link => ({
    table,
    from: link.key,
    key: link.from,
    where: { kind: 'and', of },
  });
  const hasParent: Condition = { kind: 'has', link: back([...own, ...reachable]) };
  const tracker = new Tracker(scope, link, columns, first, [hasParent]);
  for (const route of routesOf({ kind: 'and', of: [link.where, hasParent] }))
    scope.cleanups.push(scope.router.add(link.table, route, tracker.watcher));
  const keyOf = compileKey(link.key);
  const readers = columns.map(compileColumn);
  const readParents = compileRead(back(own));
  // If a strict store lacks the index for this, it refuses the query now, and not at some later write.
  if (readerOf(first.view, table).statistics.filterRows < Infinity)
    readParents(
      first,
      link.from.map(() => ''),
    );
  /** All that a parent can see of a row. */
  const visible = (row: Row | undefined, run: Run): unknown =>
    row !== undefined && tracker.matches(row, run) && [keyOf(row), readers.map((read) => read(row, run))];
  return (step) => {
    const rows: unknown[] = [];
    for (const { before, after } of tracker.take(step).values()) {
      const old = visible(before, step.before);
      const now = visible(after, step.after);
      if (equalPlain(old, now)) continue;
      if (old !== false) rows.push(before);
      if (now !== false) rows.push(after);
    }
    // Parents that are not in the new state were written by the batch, so they have been routed themselves.
    return rows.length === 0 ? [] : distinctKeys(rows, keyOf).flatMap((key) => readParents(step.after, key));
  };
}
