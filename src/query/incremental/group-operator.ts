import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
import { ALWAYS } from '../checked-query.js';
import type { Column, Condition, Grouping, MeasureKind, Selection, Value } from '../checked-query.js';
import { compileCondition } from '../engine/condition.js';
import { accumulator, Aggregation, groupRow, type Accumulator, type Group } from '../engine/groups.js';
import { compileRead, type FindRows } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { idOfAll } from '../engine/values.js';
import { Extreme } from './extreme.js';
import { Operator, type Item, type Window } from './operator.js';
import { insertSorted, removeSorted } from './sorted.js';
import type { Step } from './step.js';
import type { QueryContext } from './tracker.js';

/** An extra measure after those of the query. It tells when the last row has left a group. */
const ROW_COUNT = { name: '', kind: 'count' } as const;

interface LiveGroup extends Group {
  readonly id: unknown;
  /** Undefined while `having` or the cursor excludes the group. */
  item: Item | undefined;
}

interface GroupWindow extends Window {
  readonly groups: Map<unknown, LiveGroup>;
}

/** Keeps all groups of a selection. A changed row is subtracted as it was before the batch, and added as it is now. */
export class GroupOperator extends Operator<GroupWindow> {
  readonly identity: readonly string[];
  readonly #grouping: Grouping;
  readonly #aggregation: Aggregation;
  readonly #find: FindRows;
  readonly #having: (row: Row) => boolean;

  constructor(context: QueryContext, selection: Selection, grouping: Grouping, run: Run) {
    const { table, key, where } = selection;
    const { keys, measures, having } = grouping;
    const columns = [...keys, ...measures].flatMap(({ column }) => column ?? []);
    super(context, selection, columns, run);
    this.identity = keys.map(({ name }) => name);
    this.#grouping = grouping;
    this.#aggregation = new Aggregation({ keys, measures: [...measures, ROW_COUNT] }, reversibleAccumulator);
    this.#find = compileRead({ table, key, where });
    this.#having = compileCondition(having);
  }

  update(step: Step): Iterable<Window> {
    const changes = this.tracker.take(step);
    if (changes.size === 0) return [];
    const changed = new Map<GroupWindow, Set<LiveGroup>>();
    const apply = (row: Row | undefined, run: Run, sign: 1 | -1): void => {
      const window = this.windowOf(row, run);
      if (window === undefined) return;
      const groups = changed.get(window) ?? new Set<LiveGroup>();
      groups.add(this.#add(window, row!, run, sign));
      changed.set(window, groups);
    };
    for (const { before, after } of changes.values()) {
      apply(before, step.before, -1);
      apply(after, step.after, 1);
    }
    for (const [window, groups] of changed) {
      this.#refillExtremes(window, groups, step.after);
      this.#publish(window, groups);
    }
    return changed.keys();
  }

  protected read(empty: Window, run: Run): GroupWindow {
    const groups = this.#aggregation.read(this.#find, run, empty.key).map(liveGroup);
    const window = Object.assign(empty, { groups: new Map(groups.map((group) => [group.id, group])) });
    this.#publish(window, groups);
    return window;
  }

  protected drop(): void {
    // Groups have no related rows.
  }

  /** Adds a row to its group, or removes it, and returns the group. */
  #add({ groups }: GroupWindow, row: Row, run: Run, sign: 1 | -1): LiveGroup {
    const key = this.#aggregation.keyOf(row, run);
    const group = groups.get(idOfAll(key)) ?? liveGroup(this.#aggregation.emptyGroup(key));
    groups.set(group.id, group);
    this.#aggregation.add(group, row, run, sign);
    return group;
  }

  /** Reads the rows of the groups whose minimum or maximum is no longer known, all in one pass. */
  #refillExtremes(window: GroupWindow, changed: Iterable<LiveGroup>, run: Run): void {
    const drained = [...changed].filter(({ accumulators }) => accumulators.some(isDrained));
    if (drained.length === 0) return;
    const rowsByGroup = this.#readRowsOf(window, drained, run);
    for (const { id, accumulators } of drained) {
      const rows = rowsByGroup.get(id)!;
      for (const [i, measure] of accumulators.entries())
        if (isDrained(measure)) measure.refill(rows.map((row) => this.#aggregation.inputOf(i, row, run)));
    }
  }

  /** The rows of some groups of a window, by the id of the group. */
  #readRowsOf(window: GroupWindow, groups: readonly LiveGroup[], run: Run): ReadonlyMap<unknown, readonly Row[]> {
    const { table, where, key } = this.selection;
    const narrowing = this.#grouping.keys.map(({ column }, i) => {
      const values = groups.map((group) => group.key[i]);
      // A column is also null if the value or the related row is missing, which `in` would not find.
      return values.includes(null) ? ALWAYS : isAmong(column, values);
    });
    const find = compileRead({ table, key, where: { kind: 'and', of: [where, ...narrowing] } });
    const rowsByGroup = new Map(groups.map(({ id }): [unknown, Row[]] => [id, []]));
    for (const row of find(run, window.key)) rowsByGroup.get(idOfAll(this.#aggregation.keyOf(row, run)))?.push(row);
    return rowsByGroup;
  }

  /** Replaces the items of changed groups, and forgets the groups that have no rows. */
  #publish(window: GroupWindow, changed: Iterable<LiveGroup>): void {
    const removed: Item[] = [];
    const added: Item[] = [];
    for (const group of changed) {
      const old = group.item;
      const isGone = !exists(group);
      if (isGone) window.groups.delete(group.id);
      group.item = isGone ? undefined : this.#itemOf(group);
      if (group.item === old) continue;
      if (old !== undefined) removed.push(old);
      if (group.item !== undefined) added.push(group.item);
    }
    const kept = removeSorted(window.items, removed, this.compare);
    window.items = insertSorted(kept, added, this.compare);
  }

  /** The item for the present measures of a group. It is the one that the group has, if they are unchanged. */
  #itemOf(group: LiveGroup): Item | undefined {
    const row = groupRow(this.#grouping, group);
    if (equalPlain(group.item?.row, row)) return group.item;
    if (!this.#having(row) || !this.isOnPage(row)) return undefined;
    return { id: group.id, row, value: this.context.development ? protect(row) : Object.freeze(row) };
  }
}

/** A group exists while it has rows. The only group of a query without keys always does. */
function exists({ key, accumulators }: Group): boolean {
  const rowCount = accumulators.at(-1)!.result();
  return rowCount !== 0 || key.length === 0;
}

function liveGroup({ key, accumulators }: Group): LiveGroup {
  return { id: idOfAll(key), key, accumulators, item: undefined };
}

/** An accumulator from which values can be removed again. */
function reversibleAccumulator(kind: MeasureKind): Accumulator {
  return kind === 'min' || kind === 'max' ? new Extreme(kind) : accumulator(kind);
}

function isDrained(measure: Accumulator): measure is Extreme {
  return measure instanceof Extreme && measure.isDrained;
}

/** The condition that a column has one of these values. */
function isAmong({ via, path }: Column, values: readonly unknown[]): Condition {
  let condition: Condition = { kind: 'in', path, values: values as readonly Value[] };
  for (const link of via.toReversed())
    condition = { kind: 'has', link: { ...link, where: { kind: 'and', of: [link.where, condition] } } };
  return condition;
}
