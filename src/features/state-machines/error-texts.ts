// A parked timer stores the message of the error that a fold or a check has thrown. Each node computes that text, and
// engines and libraries word their errors differently from version to version. No other stored text is of this kind:
// outcomes keep only a code, and the errors of deliveries come from the leader, in the entry.
// See docs/design/clusters.md#error-texts.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { systemTableOfChange, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import { StateHash, tableLabel } from '../../codecs/values/state-hash.js';
import { withUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { ExpiringTable } from '../expiry/expiring-table.js';
import { PARKED_INDEX, type TimerRow } from '../timers/timer-row.js';
import { timerTableIn } from '../timers/timer-table.js';

type Parts = Pick<StoreParts, 'engine' | 'log' | 'metadata'>;

/** The share of the state hash that is due to the error texts of parked timers. */
export class ErrorTexts {
  readonly #parts: Parts;
  readonly #words = new Uint32Array(4);
  #share = new StateHash();
  /** The state that `#share` is about. */
  #offset = 0;
  #stamp: HistoryStamp | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Its first 32 bits. Reads all parked timers, unless it was also called after the previous batch. */
  get firstWord(): number {
    const { log, metadata } = this.#parts;
    const isCurrent = this.#stamp?.isValid === true;
    if (!isCurrent || log.head !== this.#offset) {
      if (isCurrent && metadata.newest?.offset === this.#offset + 1) this.#applyNewest();
      else this.#recompute();
      this.#offset = log.head;
      this.#share.copyTo(this.#words, 0);
    }
    return this.#words[0]!;
  }

  #applyNewest(): void {
    for (const change of this.#parts.metadata.newest!.changes) {
      if (change.table !== TIMERS_TABLE || systemTableOfChange(change) === undefined) continue;
      this.#update(change.before, 'remove');
      this.#update(change.after, 'add');
    }
  }

  #recompute(): void {
    const { engine, log } = this.#parts;
    this.#share = new StateHash();
    this.#stamp = log.stamp();
    const rows = timerTableIn(engine.tables)?.rows;
    if (rows === undefined) return;
    const parked = new ExpiringTable(TIMERS_TABLE, PARKED_INDEX);
    for (const slot of parked.due(engine.tables, Number.MAX_SAFE_INTEGER, 0, Infinity))
      this.#update(rows.at(slot), 'add');
  }

  /** The share of a row is its hash, minus the hash that it would have with an empty text. */
  #update(row: Row | undefined, action: 'add' | 'remove'): void {
    const parked = (row as TimerRow | undefined)?.parked;
    if (row === undefined || parked === undefined) return;
    const withoutText = { ...withUnknownFields(row), parked: { ...parked, error: '' } };
    const label = tableLabel(TIMERS_TABLE);
    this.#share.add(label, action === 'add' ? row : withoutText);
    this.#share.remove(label, action === 'add' ? withoutText : row);
  }
}
