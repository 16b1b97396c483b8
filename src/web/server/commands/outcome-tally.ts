// The sizes of the rows in the session tables, for each user and in total.
//
// Invariants:
// - A tally is the sum of the rows of one state and of the changes after it. The order of these does not matter, so
//   batches are added while the state is still being read.
// - It depends only on the rows, so each process has the same for the same state, also after a restart.

import type { SessionTables } from '../../../features/commands/session-tables.js';
import { COMMAND_IDS, OUTCOMES, SESSIONS, type Steps, type View } from '../../../core/facade.js';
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

interface Change {
  readonly table: string;
  readonly before?: object | undefined;
  readonly after?: object | undefined;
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
  readonly #offset: number;
  readonly #stepMs: number;

  /**
   * @param offset the offset of the state which `addState` gets
   * @param stepMs times of expiry are rounded up to this
   */
  constructor(offset: number, stepMs: number) {
    this.#offset = offset;
    this.#stepMs = stepMs;
  }

  *addState(view: View<SessionTables>): Steps<void> {
    let bytes = 0;
    for (const table of [SESSIONS, OUTCOMES, COMMAND_IDS] as const)
      for (const row of (view[table] as { scan(): Iterable<Row> }).scan()) {
        bytes += this.#add(row, 1);
        if (bytes < STEP_BYTES) continue;
        bytes = 0;
        yield;
      }
  }

  addBatch({ offset, changes }: { readonly offset: number; readonly changes: readonly Change[] }): void {
    if (offset <= this.#offset) return;
    for (const { table, before, after } of changes) {
      if (table !== SESSIONS && table !== OUTCOMES && table !== COMMAND_IDS) continue;
      // Skip session updates that keep the expiry time: they change only counters, and not the row's size.
      if (table === SESSIONS && (before as Row | undefined)?.expires === (after as Row | undefined)?.expires) continue;
      if (after !== undefined) this.#add(after as Row, 1);
      if (before !== undefined) this.#add(before as Row, -1);
    }
  }

  #add(row: Row, sign: 1 | -1): number {
    const bytes = sign * bytesOfRow(row);
    const expires = row.expires === undefined ? undefined : Math.ceil(row.expires / this.#stepMs) * this.#stepMs;
    const holding = this.users.get(row.user) ?? new Holding();
    holding.add(bytes, expires);
    this.total.add(bytes, expires);
    if (holding.isEmpty) this.users.delete(row.user);
    else this.users.set(row.user, holding);
    return bytes;
  }
}
