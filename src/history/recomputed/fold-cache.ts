import type { RetainedLog } from '../../log/history/retained-log.js';
import { heap } from '../../platform/runtime/heap.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { Turns } from '../turns.js';
import type { FoldCheckpoint, FoldCursor } from './fold-cursor.js';
import type { FoldGroup } from './fold-group.js';

/** The shares of the heap's limit for idle cursors, and for checkpoints. A nearly full heap empties the cache. */
const CURSOR_SHARE = 1 / 8;
const CHECKPOINT_SHARE = 1 / 32;

const GROUPS_MAX = 64;

/** The limits for each group. */
const CURSORS_MAX = 2;
const CHECKPOINTS_MAX = 64;

/** The least distance between checkpoints, in batches. It doubles whenever they exceed a limit. */
export const SPACING_MIN = 64;

/** Folding a batch takes about as long as loading this many rows of a checkpoint. */
const ROWS_PER_FOLD = 4;

/** The checkpoints of a group: ascending, at multiples of `spacing`. */
interface Series {
  checkpoints: readonly FoldCheckpoint[];
  spacing: number;
}

/** Keeps what readers have folded, so that the next one need not begin with the first batch. */
export class FoldCache {
  readonly turns = new Turns();
  readonly #retained: RetainedLog;
  /** The most recently used group comes last. */
  readonly #series = new Map<FoldGroup, Series>();
  /** The most recently used cursor comes first. */
  #idle: readonly FoldCursor[] = [];

  constructor(retained: RetainedLog) {
    this.#retained = retained;
  }

  /** The memory of the cache. A row counts for each cursor and checkpoint that shares it. */
  get bytes(): number {
    return bytesOf(this.#idle) + this.#checkpointBytes;
  }

  /** The cached group with these members, or a new one. */
  group(members: readonly ProjectionDefinition[], create: () => FoldGroup): FoldGroup {
    this.#retained.usage.beforeCaching();
    for (const one of this.#series.keys()) if (!one.isValid) this.#remove(one);
    const group = [...this.#series.keys()].find((one) => one.hasMembers(members)) ?? create();
    const series = this.#series.get(group) ?? { checkpoints: [], spacing: SPACING_MIN };
    this.#series.delete(group);
    this.#series.set(group, series);
    if (this.#series.size > GROUPS_MAX) this.#remove(this.#series.keys().next().value!);
    return group;
  }

  /**
   * The cheapest state between two offsets from which to reach the second. A cursor must then be passed to `take`.
   *
   * @param isSearched false if the reader goes beyond `group.searchedTo`, which only one cursor can do
   */
  nearest(group: FoldGroup, from: number, to: number, isSearched: boolean): FoldCursor | FoldCheckpoint | undefined {
    const fits = (one: FoldCursor | FoldCheckpoint) => one.group === group && from <= one.offset && one.offset <= to;
    if (!isSearched) return this.#idle.find((one) => one.leadsSearch && fits(one));
    const [cursor] = this.#idle.filter(fits).sort((a, b) => b.offset - a.offset);
    const checkpoint = this.#series.get(group)?.checkpoints.findLast(fits);
    if (cursor === undefined || checkpoint === undefined) return cursor ?? checkpoint;
    return (checkpoint.offset - cursor.offset) * ROWS_PER_FOLD > checkpoint.rowCount ? checkpoint : cursor;
  }

  take(cursor: FoldCursor): FoldCursor {
    this.#idle = this.#idle.filter((other) => other !== cursor);
    return cursor;
  }

  /** Keeps a cursor that its reader no longer uses, if it fits. */
  add(cursor: FoldCursor): void {
    let room = CURSOR_SHARE * heap.limit;
    cursor.keepUndo(false);
    if (!this.#accepts(cursor) || cursor.bytes > room) return cursor.unsubscribe();
    const surplus = this.#idle.filter((one) => one.group === cursor.group && !one.leadsSearch)[CURSORS_MAX - 1];
    this.#idle = [cursor, ...this.#idle];
    this.#keepIdle((one) => one !== surplus && (room -= one.bytes) >= 0);
  }

  wantsCheckpoint(cursor: FoldCursor): boolean {
    const { group, offset, bytes } = cursor;
    const series = this.#series.get(group);
    if (series === undefined || offset === 0 || offset % series.spacing !== 0 || bytes > CHECKPOINT_SHARE * heap.limit)
      return false;
    return this.#accepts(cursor) && !series.checkpoints.some((one) => one.offset === offset);
  }

  /** Adds the checkpoint of a cursor, unless the cache has changed while it was made. */
  addCheckpoint(cursor: FoldCursor, checkpoint: FoldCheckpoint): void {
    this.#retained.usage.beforeCaching();
    if (!this.wantsCheckpoint(cursor)) return;
    const series = this.#series.get(cursor.group)!;
    series.checkpoints = [...series.checkpoints, checkpoint].sort((a, b) => a.offset - b.offset);
    while (series.checkpoints.length > CHECKPOINTS_MAX) thinOut(series);
    while (this.#checkpointBytes > CHECKPOINT_SHARE * heap.limit) {
      const [largest] = [...this.#series.values()].sort((a, b) => bytesOf(b.checkpoints) - bytesOf(a.checkpoints));
      thinOut(largest!);
    }
  }

  /** Makes a group start over, with copies of its inputs. */
  requireInputs(group: FoldGroup): void {
    if (group.needsInputs) return;
    group.needsInputs = true;
    this.#remove(group);
    this.#series.set(group, { checkpoints: [], spacing: SPACING_MIN });
  }

  clear(): void {
    this.#keepIdle(() => false);
    for (const series of this.#series.values()) series.checkpoints = [];
  }

  get #checkpointBytes(): number {
    return [...this.#series.values()].reduce((sum, { checkpoints }) => sum + bytesOf(checkpoints), 0);
  }

  #accepts(cursor: FoldCursor): boolean {
    return this.#series.has(cursor.group) && cursor.isUsable && !this.#retained.isErasing;
  }

  #remove(group: FoldGroup): void {
    this.#series.delete(group);
    this.#keepIdle((cursor) => cursor.group !== group);
  }

  /** Only a cursor that stays, and leads the search of its group, keeps its subscriptions. */
  #keepIdle(isKept: (cursor: FoldCursor) => boolean): void {
    const all = this.#idle;
    this.#idle = all.filter(isKept);
    for (const one of all) if (!one.leadsSearch || !this.#idle.includes(one)) one.unsubscribe();
  }
}

function thinOut(series: Series): void {
  series.spacing *= 2;
  series.checkpoints = series.checkpoints.filter(({ offset }) => offset % series.spacing === 0);
}

function bytesOf(states: readonly { readonly bytes: number }[]): number {
  return states.reduce((sum, { bytes }) => sum + bytes, 0);
}
