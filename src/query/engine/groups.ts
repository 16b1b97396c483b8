import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import type { Steps } from '../../platform/async/steps.js';
import { addTo, sumOrAverage, type Sum } from '../../engine/views/exact-sum.js';
import type { Column, Grouping, GroupKey, MeasureKind, Source } from '../checked-query.js';
import { compileCount, compileIndexMeasures, type ReadMeasures } from './index-measures.js';
import { retried } from './pausing.js';
import { periodStart } from './periods.js';
import { compileSteps, type ReadRows } from './read.js';
import { compileLink, ENTRY_BYTES, type Run } from './run.js';
import { compareValues, compilePath, idOf, idOfAll, withoutNegativeZero } from './values.js';

/** Computes a measure of the values that are added. It skips nulls and missing values. */
export interface Accumulator {
  /** With the sign −1, removes a value that was added; `min` and `max` cannot do that. */
  add(value: unknown, sign: 1 | -1): void;
  /** Initialises an empty accumulator with a precomputed count, minimum or maximum. */
  startFrom(result: unknown): void;
  result(): unknown;
}

/**
 * Creates the accumulator of a measure. Sums are exact, and only their result is rounded. Their values must be all
 * numbers or all bigints.
 */
export function accumulator(kind: MeasureKind): Accumulator {
  return new MeasureAccumulator(kind);
}

/** One class for all kinds, so that the call of `add` for each row has a single target, which V8 can inline. */
class MeasureAccumulator implements Accumulator {
  readonly #kind: MeasureKind;
  /** The number of values. */
  #count = 0;
  #sum: Sum = 0;
  /** Replaces `#sum` if the values are bigints. */
  #bigSum: bigint | undefined;
  #extreme: unknown = null;
  /** How often each value occurs, by its id. */
  #distinct: Map<unknown, number> | undefined;

  constructor(kind: MeasureKind) {
    this.#kind = kind;
  }

  add(value: unknown, sign: 1 | -1): void {
    if (value === null || value === undefined) return;
    this.#count += sign;
    switch (this.#kind) {
      case 'count':
        return;
      case 'sum':
      case 'average':
        return this.#addToSum(value, sign);
      case 'min':
      case 'max':
        return this.#keepIfExtreme(value);
      case 'countDistinct':
        return this.#countOccurrence(value, sign);
    }
  }

  startFrom(result: unknown): void {
    if (this.#kind === 'count') this.#count = result as number;
    else this.add(result, 1);
  }

  result(): unknown {
    switch (this.#kind) {
      case 'count':
        return this.#count;
      case 'sum':
      case 'average':
        return this.#sumOrAverage(this.#kind);
      case 'min':
      case 'max':
        return this.#extreme;
      case 'countDistinct':
        return this.#distinct?.size ?? 0;
    }
  }

  #addToSum(value: unknown, sign: 1 | -1): void {
    if (typeof value === 'bigint') this.#bigSum = (this.#bigSum ?? 0n) + BigInt(sign) * value;
    else this.#sum = addTo(this.#sum, value as number, sign);
  }

  #sumOrAverage(kind: 'sum' | 'average'): number | bigint | null {
    if (this.#bigSum === undefined) return sumOrAverage(kind, this.#sum, this.#count);
    if (this.#count === 0) return null;
    return kind === 'sum' ? this.#bigSum : Number(this.#bigSum) / this.#count;
  }

  #keepIfExtreme(value: unknown): void {
    const isFirst = this.#count === 1;
    if (isFirst || this.#isBetter(value)) this.#extreme = value;
  }

  /** Of equal values, such as 0 and −0, the minimum is the first and the maximum the last. */
  #isBetter(value: unknown): boolean {
    const order = compareValues(value, this.#extreme);
    return this.#kind === 'min' ? order < 0 : order >= 0;
  }

  #countOccurrence(value: unknown, sign: 1 | -1): void {
    this.#distinct ??= new Map();
    const id = idOf(value);
    const occurrences = (this.#distinct.get(id) ?? 0) + sign;
    if (occurrences === 0) this.#distinct.delete(id);
    else this.#distinct.set(id, occurrences);
  }
}

type ColumnReader = (row: unknown, run: Run) => unknown;

/**
 * Compiles a column. Without one, every row has the value `true`, for `count`. −0 becomes 0, so that a result does not
 * depend on which of two equal values is read first.
 */
export function compileColumn(column: Column | undefined): ColumnReader {
  if (column === undefined) return () => true;
  const [link, ...via] = column.via;
  if (link !== undefined) {
    if (column.isCount && via.length === 0) return compileLink(link, compileCount(link));
    const find = compileSteps({ ...link, limit: 1 });
    const readRest = compileColumn({ ...column, via });
    return compileLink(link, function* (run, key) {
      const [row] = yield* find(run, key);
      return yield* retried(() => readRest(row, run));
    });
  }
  const read = compilePath(column.path);
  return (row) => withoutNegativeZero(read(row) ?? null);
}

function compileGroupKey({ column, by }: GroupKey): ColumnReader {
  const read = compileColumn(column);
  return by === undefined || by === 'each' ? read : (row, run) => periodStart(by, read(row, run));
}

export interface Group {
  /** The group's key. A period is stored as its start time in ms, which is faster to look up than a Date. */
  readonly key: readonly unknown[];
  /** One accumulator for each measure. */
  readonly accumulators: readonly Accumulator[];
  /** An estimate of its memory, as if all values that it counts were distinct. */
  bytes: number;
}

/** A group as a row, with its keys and the results of its measures by name. */
export function groupRow({ keys, measures }: Grouping, { key, accumulators }: Group): Row {
  const shown = keys.map(({ by }, i) => {
    const isTime = by !== undefined && by !== 'each' && key[i] !== null;
    return isTime ? new Date(key[i] as number) : key[i];
  });
  const values = [...shown, ...accumulators.map((measure) => measure.result())];
  return Object.fromEntries([...keys, ...measures].map(({ name }, i) => [name, values[i]]));
}

/** A trie with one level for each part of the group key. The last level holds the groups. */
type GroupTrie = Map<unknown, GroupTrie | Group>;

/** The memory of a key or a measure of a group, in bytes. */
const PART_BYTES = 200;

/** The extra memory for the id of a value: bytes become a string, with two bytes for each character. */
function copiedBytes(value: unknown): number {
  return typeof value === 'object' ? 3 * lengthOf(value) : 0;
}

function lengthOf(value: unknown): number {
  return typeof value === 'string' || value instanceof Uint8Array ? value.length : 0;
}

/** Assigns rows to groups, and computes the measures of each group. */
export class Aggregation {
  readonly readFromIndexes: ReadMeasures;
  readonly #find: ReadRows;
  readonly #keyReaders: readonly ColumnReader[];
  /** The position of the key that is an element of an array, or −1. */
  readonly #elementAt: number;
  readonly #valueReaders: readonly ColumnReader[];
  /** The value readers that follow a link, and the value readers of `countDistinct`. */
  readonly #linkReaders: readonly ColumnReader[];
  readonly #distinctReaders: readonly ColumnReader[];
  readonly #newAccumulators: () => Accumulator[];

  constructor({ table, where, key }: Source, grouping: Grouping, accumulatorFor = accumulator) {
    const { keys, measures } = grouping;
    this.readFromIndexes = compileIndexMeasures({ table, where, key }, grouping);
    this.#find = compileSteps({ table, where, key });
    this.#keyReaders = keys.map(compileGroupKey);
    this.#elementAt = keys.findIndex(({ by }) => by === 'each');
    this.#valueReaders = measures.map(({ column }) => compileColumn(column));
    this.#linkReaders = this.#valueReaders.filter((_, i) => measures[i]!.column?.via[0] !== undefined);
    this.#distinctReaders = this.#valueReaders.filter((_, i) => measures[i]!.kind === 'countDistinct');
    this.#newAccumulators = () => measures.map(({ kind }) => accumulatorFor(kind));
  }

  /** The keys of a row's groups. Also resolves the row's links first, so that `add` cannot throw `Suspended`. */
  keysOf(row: Row, run: Run): readonly (readonly unknown[])[] {
    for (const read of this.#linkReaders) read(row, run);
    const key = this.#keyOf(row, run);
    if (this.#elementAt < 0) return [key];
    const array = key[this.#elementAt];
    if (!Array.isArray(array)) return [];
    run.meter.addWork(array.length);
    const elements = array.map((element) => withoutNegativeZero(element ?? null));
    const distinct = new Map(elements.map((element) => [idOf(element), element]));
    return Array.from(distinct.values(), (element) => key.with(this.#elementAt, element));
  }

  #keyOf(row: Row, run: Run): readonly unknown[] {
    return this.#keyReaders.map((read) => read(row, run));
  }

  /** The value that a row contributes to the measure at a position. */
  inputOf(measure: number, row: Row, run: Run): unknown {
    return this.#valueReaders[measure]!(row, run);
  }

  emptyGroup(key: readonly unknown[], run: Run): Group {
    // The id of a composite key is a string that copies all its values, so count each of them.
    const keyBytes = key.reduce<number>(
      (sum, value) => sum + (key.length > 1 ? 3 * lengthOf(value) : copiedBytes(value)),
      0,
    );
    const bytes = PART_BYTES * (key.length + this.#valueReaders.length) + keyBytes;
    run.meter.allocate(bytes);
    return { key, accumulators: this.#newAccumulators(), bytes };
  }

  /** Adds a row to the measures of a group; with the sign −1, removes it. */
  add(group: Group, row: Row, run: Run, sign: 1 | -1): void {
    // Resolve links first: they may throw `Suspended`, which must not leave the measures partly updated.
    for (const read of this.#linkReaders) read(row, run);
    for (const read of this.#distinctReaders) {
      const bytes = sign * (ENTRY_BYTES + copiedBytes(read(row, run)));
      run.meter.allocate(bytes);
      group.bytes += bytes;
    }
    const { accumulators } = group;
    const readers = this.#valueReaders;
    for (let i = 0; i < readers.length; i++) accumulators[i]!.add(readers[i]!(row, run), sign);
  }

  /** Groups the rows of a join key. The groups are in any order, and `having` is not applied. */
  read(run: Run, joinKey?: Key): Steps<Group[]> {
    if (this.#keyReaders.length === 0) return this.#readTotals(run, joinKey);
    return this.#elementAt < 0 ? this.#readByValues(run, joinKey) : this.#readByElements(run, joinKey);
  }

  *#readTotals(run: Run, joinKey?: Key): Steps<Group[]> {
    const group = this.emptyGroup([], run);
    const results = yield* this.readFromIndexes(run, joinKey);
    if (results !== undefined) group.accumulators.forEach((measure, i) => measure.startFrom(results[i]));
    else yield* this.#find(run, joinKey, undefined, Infinity, (row) => this.add(group, row, run, 1));
    return [group];
  }

  *#readByValues(run: Run, joinKey?: Key): Steps<Group[]> {
    const groups: Group[] = [];
    const trie: GroupTrie = new Map();
    yield* this.#find(run, joinKey, undefined, Infinity, (row) => {
      this.add(this.#findOrAddGroup(trie, groups, row, run), row, run, 1);
    });
    return groups;
  }

  *#readByElements(run: Run, joinKey?: Key): Steps<Group[]> {
    const groups = new Map<unknown, Group>();
    yield* this.#find(run, joinKey, undefined, Infinity, (row) => {
      for (const key of this.keysOf(row, run)) {
        const id = idOfAll(key);
        if (!groups.has(id)) groups.set(id, this.emptyGroup(key, run));
        this.add(groups.get(id)!, row, run, 1);
      }
    });
    return [...groups.values()];
  }

  /** Finds or creates a row's group. Walking the trie avoids allocating a key if the group already exists. */
  #findOrAddGroup(trie: GroupTrie, groups: Group[], row: Row, run: Run): Group {
    const readers = this.#keyReaders;
    const last = readers.length - 1;
    let level = trie;
    for (let i = 0; i < last; i++) {
      const value = readers[i]!(row, run);
      const id = idOf(value);
      let next = level.get(id) as GroupTrie | undefined;
      if (next === undefined) {
        run.meter.allocate(copiedBytes(value));
        next = new Map();
        level.set(id, next);
      }
      level = next;
    }
    const id = idOf(readers[last]!(row, run));
    let group = level.get(id) as Group | undefined;
    if (group === undefined) {
      group = this.emptyGroup(this.#keyOf(row, run), run);
      level.set(id, group);
      groups.push(group);
    }
    return group;
  }
}
