import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Steps } from '../../platform/async/steps.js';
import { ALWAYS } from '../checked-query.js';
import type { Column, Condition, Grouping, MeasureKind, Selection, Value } from '../checked-query.js';
import { compileCondition } from '../engine/condition.js';
import { accumulator, Aggregation, groupRow, type Accumulator, type Group } from '../engine/groups.js';
import { each } from '../engine/pausing.js';
import { compileSteps } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { idOfAll } from '../engine/values.js';
import { Extreme } from './extreme.js';
import { Operator, type Edit, type Item, type Window } from './operator.js';
import { insertSorted, removeSorted, replaceSorted } from './sorted.js';
import type { Step } from './step.js';
import type { QueryContext } from './tracker.js';
import { cloneStored } from '../../codecs/values/plain-data.js';

/** A hidden count that is appended to the measures of a grouped query, to detect that a group has become empty. */
const ROW_COUNT = { name: '', kind: 'count' } as const;

interface LiveGroup extends Group {
  readonly id: unknown;
  /** Undefined while `having` or the cursor excludes the group. */
  item: Item | undefined;
  /** The group's `bytes` as they count in the memory of the operator. */
  countedBytes: number;
}

interface GroupWindow extends Window {
  readonly groups: Map<unknown, LiveGroup>;
}

/** Keeps all groups of a selection. A changed row is subtracted as it was before the batch, and added as it is now. */
export class GroupOperator extends Operator<GroupWindow> {
  readonly identity: readonly string[];
  readonly #grouping: Grouping;
  readonly #aggregation: Aggregation;
  readonly #having: (row: Row) => boolean;
  /** The memory of the groups of all windows. */
  #groupBytes = 0;

  constructor(context: QueryContext, selection: Selection, grouping: Grouping, view: object) {
    const { keys, measures, having } = grouping;
    const columns = [...keys, ...measures].flatMap(({ column }) => column ?? []);
    super(context, selection, columns, view);
    this.identity = keys.map(({ name }) => name);
    this.#grouping = grouping;
    const counted = keys.length === 0 ? grouping : { ...grouping, measures: [...measures, ROW_COUNT] };
    this.#aggregation = new Aggregation(selection, counted, reversibleAccumulator);
    this.#having = compileCondition(having);
  }

  override get bytes(): number {
    return super.bytes + this.#groupBytes;
  }

  *update(step: Step): Steps<Iterable<readonly [Window, Edit]>> {
    const changes = yield* this.tracker.take(step);
    if (changes.size === 0) return [];
    const changed = new Map<GroupWindow, Set<LiveGroup>>();
    const apply = (row: Row | undefined, run: Run, sign: 1 | -1): void => {
      const window = this.windowOf(row, run);
      if (window === undefined) return;
      const groups = changed.get(window) ?? new Set<LiveGroup>();
      for (const key of this.#aggregation.keysOf(row!, run)) groups.add(this.#add(window, key, row!, run, sign));
      changed.set(window, groups);
    };
    yield* each(step.after.meter, changes.values(), ({ before }) => apply(before, step.before, -1));
    yield* each(step.after.meter, changes.values(), ({ after }) => apply(after, step.after, 1));
    const edits: [Window, Edit][] = [];
    for (const [window, groups] of changed) {
      yield* this.#refillExtremes(window, groups, step.after);
      edits.push([window, yield* this.#publish(window, groups, step.after)]);
    }
    return edits;
  }

  protected *read(empty: Window, run: Run): Steps<GroupWindow> {
    const window = Object.assign(empty, { groups: new Map<unknown, LiveGroup>() });
    const found = yield* this.#aggregation.read(run, empty.key);
    yield* each(run.meter, found, (group) => addGroup(window, group));
    yield* this.#publish(window, window.groups.values(), run);
    return window;
  }

  protected drop({ groups }: GroupWindow, run: Run): Steps<void> {
    return each(run.meter, groups.values(), ({ countedBytes }) => (this.#groupBytes -= countedBytes));
  }

  /** Adds a row to the group of a key, or removes it, and returns the group. */
  #add(window: GroupWindow, key: Group['key'], row: Row, run: Run, sign: 1 | -1): LiveGroup {
    const group = window.groups.get(idOfAll(key)) ?? addGroup(window, this.#aggregation.emptyGroup(key, run));
    this.#aggregation.add(group, row, run, sign);
    return group;
  }

  /** Finds the minima and maxima that are no longer known: in indexes, or else in one pass over their groups. */
  *#refillExtremes(window: GroupWindow, changed: Iterable<LiveGroup>, run: Run): Steps<void> {
    const drained: LiveGroup[] = [];
    yield* each(run.meter, changed, (group) => group.accumulators.some(isDrained) && drained.push(group));
    if (drained.length === 0) return;
    const results = yield* this.#aggregation.readFromIndexes(run, window.key);
    if (results !== undefined) {
      for (const [i, measure] of drained[0]!.accumulators.entries())
        if (isDrained(measure)) measure.startFrom(results[i]);
      return;
    }
    const rowsByGroup = yield* this.#readRowsOf(window, drained, run);
    for (const { id, accumulators } of drained) {
      for (const [i, measure] of accumulators.entries()) {
        if (!isDrained(measure)) continue;
        const values: unknown[] = [];
        yield* each(run.meter, rowsByGroup.get(id)!, (row) => values.push(this.#aggregation.inputOf(i, row, run)));
        yield* measure.refill(run.meter, values);
      }
    }
  }

  /** The rows of some groups of a window, by the id of the group. */
  *#readRowsOf(
    window: GroupWindow,
    groups: readonly LiveGroup[],
    run: Run,
  ): Steps<ReadonlyMap<unknown, readonly Row[]>> {
    const { table, where, key } = this.selection;
    const narrowing = this.#grouping.keys.map(({ column, by }, i) => {
      const values = groups.map((group) => group.key[i]);
      // Do not narrow by a null key, which also stands for missing values and rows that `in` would not match.
      return values.includes(null) || by !== undefined ? ALWAYS : isAmong(column, values);
    });
    const find = compileSteps({ table, key, where: { kind: 'and', of: [where, ...narrowing] } });
    const rowsByGroup = new Map(groups.map(({ id }): [unknown, Row[]] => [id, []]));
    yield* find(run, window.key, undefined, Infinity, (row) => {
      for (const groupKey of this.#aggregation.keysOf(row, run)) rowsByGroup.get(idOfAll(groupKey))?.push(row);
    });
    return rowsByGroup;
  }

  /** Replaces the items of changed groups, and forgets the groups that have no rows. */
  *#publish(window: GroupWindow, changed: Iterable<LiveGroup>, { meter }: Run): Steps<Edit> {
    const removed: Item[] = [];
    const added: Item[] = [];
    yield* each(meter, changed, (group) => {
      const old = group.item;
      // The only group of a query without keys exists without rows, too.
      const exists = group.key.length === 0 || group.accumulators.at(-1)!.result() !== 0;
      this.#groupBytes += (exists ? group.bytes : 0) - group.countedBytes;
      group.countedBytes = group.bytes;
      if (!exists) window.groups.delete(group.id);
      group.item = exists ? this.#itemOf(group) : undefined;
      if (group.item === old) return;
      if (old !== undefined) removed.push(old);
      if (group.item !== undefined) added.push(group.item);
    });
    if (!replaceSorted(window.items, removed, added, this.compare)) {
      const kept = yield* removeSorted(meter, window.items, removed, this.compare);
      window.items = yield* insertSorted(meter, kept, added, this.compare);
    }
    return { removed, added };
  }

  /** Returns the result item for a group's current measures. Reuses the existing item if they are unchanged. */
  #itemOf(group: LiveGroup): Item | undefined {
    const row = groupRow(this.#grouping, group);
    if (equalPlain(group.item?.row, row)) return group.item;
    if (!this.#having(row) || !this.isOnPage(row)) return undefined;
    return { id: group.id, row, value: Object.freeze(cloneStored(row)) };
  }
}

function addGroup({ groups }: GroupWindow, { key, accumulators, bytes }: Group): LiveGroup {
  const group = { id: idOfAll(key), key, accumulators, bytes, item: undefined, countedBytes: 0 };
  groups.set(group.id, group);
  return group;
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
