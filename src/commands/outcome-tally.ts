// The sizes of the rows in the session tables, for each user and in total.
//
// Invariants:
// - A tally is the sum of the rows at its creation and of all later writes and undos, including those that are not yet
//   durable. The order of these does not matter, so writes are added while the rows are still being counted.
// - It depends only on the rows, so each process has the same for the same state, also after a restart.

import { COMMAND_IDS, OUTCOMES, SESSIONS } from '../codecs/schema/table-roles.js';
import { ChunkedArray } from '../engine/indexes/chunked-array.js';
import type { Engine } from '../engine/tables/engine.js';
import type { TableState } from '../engine/tables/table-state.js';
import type { Steps } from '../platform/async/steps.js';
import { measure } from './measure.js';

/** The memory overhead of a row: its key, and its entries in indexes. */
const ROW_BYTES = 250;

/** Bytes of rows that are read per step. */
const STEP_BYTES = 2 ** 18;

interface Row {
  readonly user: string;
  /** Absent for the outcomes of a client's queue, which are deleted with its session. */
  readonly expires?: number;
}

export function bytesOfRow(row: object): number {
  return ROW_BYTES + measure(row).bytes;
}

/** The rows of one user, or of all. */
export class Holding {
  bytes = 0;
  /** For `OutcomeBound`: the bytes at which the user was first found without room. */
  fullAt: number | undefined;
  /** Bytes by the time at which they have expired. Times are rounded up, so there are a few hundred at most. */
  readonly #expiring = new Map<number, number>();

  get isEmpty(): boolean {
    return this.bytes === 0 && this.#expiring.size === 0;
  }

  add(bytes: number, expires: number | undefined): void {
    this.bytes += bytes;
    if (expires === undefined) return;
    const sum = (this.#expiring.get(expires) ?? 0) + bytes;
    if (sum === 0) this.#expiring.delete(expires);
    else this.#expiring.set(expires, sum);
  }

  /** The bytes that the next transaction deletes. */
  expiredAt(now: number): number {
    let sum = 0;
    for (const [time, bytes] of this.#expiring) if (time <= now) sum += bytes;
    return sum;
  }

  /** The time by which more than `bytes` will have expired, or the last expiry time if there are not that many. */
  timeToFree(bytes: number): number {
    const times = [...this.#expiring.keys()].sort((a, b) => a - b);
    let freed = 0;
    return times.find((time) => (freed += this.#expiring.get(time)!) > bytes) ?? times.at(-1) ?? 0;
  }
}

export class OutcomeTally {
  readonly total = new Holding();
  readonly users = new Map<string, Holding>();
  readonly #engine: Engine;
  readonly #tables: readonly TableState[];
  /** Undefined once all rows are counted. */
  #counting: Steps<void> | undefined;

  /** @param stepMs times of expiry are rounded up to this */
  constructor(
    engine: Engine,
    readonly stepMs: number,
  ) {
    this.#engine = engine;
    this.#tables = [SESSIONS, OUTCOMES, COMMAND_IDS].flatMap((name) => engine.tables.get(name) ?? []);
    this.#counting = this.#count(this.#tables.map(copyOfRows));
    for (const { name, rowSize } of this.#tables)
      rowSize.onReplace = (before, after) => this.#replace(name, before as Row | undefined, after as Row | undefined);
  }

  /** False after a restore has replaced the tables. */
  get isCurrent(): boolean {
    return this.#tables.every((table) => this.#engine.tables.get(table.name) === table);
  }

  /** Counts some more of the first rows. Returns true if all are counted. */
  countSome(): boolean {
    if (this.#counting?.next().done === true) this.#counting = undefined;
    return this.#counting === undefined;
  }

  *#count(tables: readonly ChunkedArray<object>[]): Steps<void> {
    let bytes = 0;
    for (const rows of tables)
      for (const [, row] of rows.entries()) {
        if (row !== undefined) bytes += this.#add(row as Row, 1);
        if (bytes < STEP_BYTES) continue;
        bytes = 0;
        yield;
      }
  }

  #replace(table: string, before: Row | undefined, after: Row | undefined): void {
    // Skip session updates that keep the expiry time: they change only counters, and not the row's size.
    if (table === SESSIONS && before?.expires === after?.expires) return;
    if (after !== undefined) this.#add(after, 1);
    if (before !== undefined) this.#add(before, -1);
  }

  #add(row: Row, sign: 1 | -1): number {
    const bytes = sign * bytesOfRow(row);
    const expires = row.expires === undefined ? undefined : Math.ceil(row.expires / this.stepMs) * this.stepMs;
    const holding = this.users.get(row.user) ?? new Holding();
    holding.add(bytes, expires);
    this.total.add(bytes, expires);
    if (holding.isEmpty) this.users.delete(row.user);
    else this.users.set(row.user, holding);
    return bytes;
  }
}

function copyOfRows({ rows }: TableState): ChunkedArray<object> {
  const copy = new ChunkedArray<object>();
  copy.copyFrom(rows);
  return copy;
}
