import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { StoreParts } from '../../core/store-parts.js';
import { usesTimers } from '../../log/system-catalog/timers.js';
import { ExpiringTable } from '../../constraints/expiry/expiring-table.js';
import { WAITING_INDEX, type TimerRow } from './timer-row.js';
import { timerTableIn } from './timer-table.js';

type QueueParts = Pick<StoreParts, 'engine' | 'pending'>;

/** The waiting timers in the order in which they fire, as the next transaction will find them. */
export class TimerQueue {
  readonly #parts: QueueParts;
  readonly #waiting = new ExpiringTable(TIMERS_TABLE, WAITING_INDEX);

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  /** False until the first timer is set. */
  get isUsed(): boolean {
    const { engine, pending } = this.#parts;
    return usesTimers(pending.sequences) && timerTableIn(engine.tables) !== undefined;
  }

  /** When the first timer is due, in ms since 1970; Infinity if none waits. Call between transactions. */
  next(): number {
    return this.isUsed ? this.#waiting.next(this.#parts.engine.tables) : Infinity;
  }

  /** The first timers that are due at a time. */
  due(time: number, limit: number): readonly TimerRow[] {
    if (!this.isUsed) return [];
    const { tables } = this.#parts.engine;
    const { rows } = tables.get(TIMERS_TABLE)!;
    return this.#waiting.due(tables, time, 0, limit).map((slot) => rows.at(slot) as TimerRow);
  }
}
