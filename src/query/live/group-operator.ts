import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
import type { Column, Condition, Grouping, Selection, Value } from '../checked-query.js';
import { compileCondition } from '../engine/condition.js';
import { accumulator, compileColumn, groupRow, type Accumulator } from '../engine/groups.js';
import { compileRead, type FindRows } from '../engine/read.js';
import type { Run } from '../engine/run.js';
import { idOfAll } from '../engine/values.js';
import { Extreme } from './extreme.js';
import { Operator, type Item, type Window } from './operator.js';
import { insertSorted, removeSorted } from './sorted.js';
import type { Step } from './step.js';
import type { Scope } from './tracker.js';

interface Group {
  readonly id: unknown;
  readonly keys: readonly unknown[];
  readonly measures: readonly Accumulator[];
  rows: number;
  /** Undefined while `having` or the cursor excludes the group. */
  item: Item | undefined;
}

interface GroupWindow extends Window {
  readonly groups: Map<unknown, Group>;
}

type Reader = (row: Row, run: Run) => unknown;

/** Keeps all groups of a selection. A changed row is subtracted as it was before the batch, and added as it is now. */
export class GroupOperator extends Operator<GroupWindow> {
  readonly identity: readonly string[];
  readonly #grouping: Grouping;
  readonly #keys: readonly Reader[];
  readonly #measures: readonly Reader[];
  readonly #having: (row: Row) => boolean;
  readonly #find: FindRows;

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
    this.#keys = keys.map(({ column }) => compileColumn(column));
    this.#measures = measures.map(({ column }) => compileColumn(column));
    this.#having = compileCondition(having);
    this.#find = compileRead({ table, key, where });
  }

  update(step: Step): Iterable<Window> {
    const changes = this.tracker.take(step);
    if (changes.size === 0) return [];
    const changed = new Map<GroupWindow, Set<Group>>();
    const apply = (row: Row | undefined, run: Run, sign: 1 | -1): void => {
      const window = this.windowOf(row, run);
      if (window === undefined) return;
      changed.set(window, (changed.get(window) ?? new Set<Group>()).add(this.#add(window, row!, run, sign)));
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
    const window = Object.assign(empty, { groups: new Map<unknown, Group>() });
    if (this.#keys.length === 0) this.#groupOf(window, []);
    for (const row of this.#find(run, window.key)) this.#add(window, row, run, 1);
    this.#publish(window, window.groups.values());
    return window;
  }

  protected drop(): void {
    // Groups have no related rows.
  }

  #add(window: GroupWindow, row: Row, run: Run, sign: 1 | -1): Group {
    const group = this.#groupOf(window, this.#keysOf(row, run));
    group.rows += sign;
    for (let i = 0; i < this.#measures.length; i++) group.measures[i]!.add(this.#measures[i]!(row, run), sign);
    return group;
  }

  #keysOf(row: Row, run: Run): readonly unknown[] {
    return this.#keys.map((read) => read(row, run));
  }

  #groupOf({ groups }: GroupWindow, keys: readonly unknown[]): Group {
    const id = idOfAll(keys);
    let group = groups.get(id);
    if (group === undefined) {
      const measures = this.#grouping.measures.map(({ kind }) =>
        kind === 'min' || kind === 'max' ? new Extreme(kind) : accumulator(kind),
      );
      groups.set(id, (group = { id, keys, measures, rows: 0, item: undefined }));
    }
    return group;
  }

  /** Reads the rows of the groups whose minimum or maximum is no longer known, all in one pass. */
  #refillExtremes({ key }: GroupWindow, changed: Iterable<Group>, run: Run): void {
    const drained = [...changed].filter(({ measures }) => measures.some(isDrained));
    if (drained.length === 0) return;
    const { table, where, key: fields } = this.selection;
    const narrowed = this.#grouping.keys.flatMap(({ column }, i) =>
      isAmong(
        column,
        drained.map(({ keys }) => keys[i]),
      ),
    );
    const read = compileRead({ table, key: fields, where: { kind: 'and', of: [where, ...narrowed] } });
    const rowsById = new Map(drained.map(({ id }): [unknown, Row[]] => [id, []]));
    for (const row of read(run, key)) rowsById.get(idOfAll(this.#keysOf(row, run)))?.push(row);
    for (const { id, measures } of drained) {
      for (const [i, measure] of measures.entries())
        if (isDrained(measure)) measure.refill(rowsById.get(id)!.map((row) => this.#measures[i]!(row, run)));
    }
  }

  /** Replaces the items of changed groups. */
  #publish(window: GroupWindow, changed: Iterable<Group>): void {
    const [removed, added]: [Item[], Item[]] = [[], []];
    for (const group of changed) {
      const { id, keys, measures, item } = group;
      const exists = group.rows > 0 || keys.length === 0;
      if (!exists) window.groups.delete(id);
      const row = groupRow(
        this.#grouping,
        keys,
        measures.map((measure) => measure.result()),
      );
      if (exists && equalPlain(item?.row, row)) continue;
      const isShown = exists && this.#having(row) && this.isOnPage(row);
      group.item = isShown ? { id, row, value: this.scope.development ? protect(row) : Object.freeze(row) } : undefined;
      if (item !== undefined) removed.push(item);
      if (group.item !== undefined) added.push(group.item);
    }
    window.items = insertSorted(removeSorted(window.items, removed, this.compare), added, this.compare);
  }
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
