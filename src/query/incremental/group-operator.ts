import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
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
import type { Scope } from './tracker.js';

/** Its last accumulator counts its rows. */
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

  constructor(scope: Scope, selection: Selection, run: Run) {
    const { table, key, where, group } = selection;
    const { keys, measures, having } = group!;
    super(
      scope,
      selection,
      [...keys, ...measures].flatMap(({ column }) => column ?? []),
      run,
    );
    this.identity = keys.map(({ name }) => name);
    this.#grouping = group!;
    this.#aggregation = new Aggregation({ keys, measures: [...measures, { name: '', kind: 'count' }] }, reversible);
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
      changed.set(window, (changed.get(window) ?? new Set<LiveGroup>()).add(this.#add(window, row!, run, sign)));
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

  #add({ groups }: GroupWindow, row: Row, run: Run, sign: 1 | -1): LiveGroup {
    const key = this.#aggregation.keyOf(row, run);
    const group = groups.get(idOfAll(key)) ?? liveGroup(this.#aggregation.emptyGroup(key));
    groups.set(group.id, group);
    this.#aggregation.add(group, row, run, sign);
    return group;
  }

  /** Reads the rows of the groups whose minimum or maximum is no longer known, all in one pass. */
  #refillExtremes({ key }: GroupWindow, changed: Iterable<LiveGroup>, run: Run): void {
    const drained = [...changed].filter(({ accumulators }) => accumulators.some(isDrained));
    if (drained.length === 0) return;
    const { table, where, key: fields } = this.selection;
    const narrowed = this.#grouping.keys.flatMap(({ column }, i) =>
      isAmong(
        column,
        drained.map((group) => group.key[i]),
      ),
    );
    const read = compileRead({ table, key: fields, where: { kind: 'and', of: [where, ...narrowed] } });
    const rowsById = new Map(drained.map(({ id }): [unknown, Row[]] => [id, []]));
    for (const row of read(run, key)) rowsById.get(idOfAll(this.#aggregation.keyOf(row, run)))?.push(row);
    for (const { id, accumulators } of drained) {
      for (const [i, measure] of accumulators.entries())
        if (isDrained(measure)) measure.refill(rowsById.get(id)!.map((row) => this.#aggregation.inputOf(i, row, run)));
    }
  }

  /** Replaces the items of changed groups. */
  #publish(window: GroupWindow, changed: Iterable<LiveGroup>): void {
    const removed: Item[] = [];
    const added: Item[] = [];
    for (const group of changed) {
      const { id, key, accumulators, item } = group;
      const exists = accumulators.at(-1)!.result() !== 0 || key.length === 0;
      if (!exists) window.groups.delete(id);
      const row = groupRow(this.#grouping, group);
      if (exists && equalPlain(item?.row, row)) continue;
      const isShown = exists && this.#having(row) && this.isOnPage(row);
      group.item = isShown ? { id, row, value: this.scope.development ? protect(row) : Object.freeze(row) } : undefined;
      if (item !== undefined) removed.push(item);
      if (group.item !== undefined) added.push(group.item);
    }
    window.items = insertSorted(removeSorted(window.items, removed, this.compare), added, this.compare);
  }
}

function liveGroup({ key, accumulators }: Group): LiveGroup {
  return { id: idOfAll(key), key, accumulators, item: undefined };
}

/** An accumulator from which values can be removed again. */
function reversible(kind: MeasureKind): Accumulator {
  return kind === 'min' || kind === 'max' ? new Extreme(kind) : accumulator(kind);
}

function isDrained(measure: Accumulator): measure is Extreme {
  return measure instanceof Extreme && measure.isDrained;
}

/** A condition that a column has one of these values. None with null, which may also mean no related row. */
function isAmong({ via, path }: Column, values: readonly unknown[]): readonly Condition[] {
  if (values.includes(null)) return [];
  return [
    via.reduceRight<Condition>(
      (inner, link) => ({ kind: 'has', link: { ...link, where: { kind: 'and', of: [link.where, inner] } } }),
      { kind: 'in', path, values: values as readonly Value[] },
    ),
  ];
}
