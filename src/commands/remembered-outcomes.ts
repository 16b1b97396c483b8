// How long a store remembers the outcomes of commands, and how much memory they may take.
//
// Invariants:
// - No outcome is deleted before it expires, since a retry would then run its command again. At the bound, a new id is
//   refused, and nothing of its call is stored. A repetition is never refused.
// - The bound belongs to this process, so it is checked only before a batch or an entry exists, and never in a replay.
// - A server divides the bound among its users: see `outcome-bound.ts`. The program's own calls may use all of it.

import type { Engine } from '../engine/tables/engine.js';
import { MemoirError } from '../platform/errors.js';
import { withDefaults } from '../platform/number-options.js';
import { heap } from '../platform/runtime/heap.js';
import { QUOTA_WARNING_SHARE, type Warn } from '../platform/warnings.js';
import { OutcomeTally } from './outcome-tally.js';

/** How long a store remembers which commands have run, in milliseconds. */
export interface CommandRetention {
  /** How long the queue of a client is remembered after its newest command, in ms. Default: 30 days. */
  readonly sessionMs: number;
  /** How long the outcome of a command that has an `id` is remembered, in ms. Default: 24 hours. */
  readonly idMs: number;
}

export interface OutcomeSettings {
  readonly commandRetention: CommandRetention;
  /** Undefined unless the program has set it. */
  readonly outcomeBytesMax: number | undefined;
}

const DAY_MS = 86_400_000;
const DEFAULT_RETENTION: CommandRetention = { sessionMs: 30 * DAY_MS, idMs: DAY_MS };

/** Expiry times are rounded to the retention period of ids divided by this number. */
const EXPIRY_STEPS = 256;

/** Checks the option `retention`. @throws `DefinitionInvalid` */
export function retentionOf(given: Partial<CommandRetention> = {}, defaults = DEFAULT_RETENTION): CommandRetention {
  return withDefaults('retention', given, defaults, Number.isSafeInteger);
}

export class RememberedOutcomes {
  readonly #engine: Engine;
  readonly #settings: OutcomeSettings & { readonly warn: Warn };
  #tally: OutcomeTally | undefined;

  constructor(engine: Engine, settings: OutcomeSettings & { readonly warn: Warn }) {
    this.#engine = engine;
    this.#settings = settings;
  }

  get retention(): CommandRetention {
    return this.#settings.commandRetention;
  }

  get bytesMax(): number {
    return this.#settings.outcomeBytesMax ?? Math.floor(heap.limit / 4);
  }

  /**
   * The tally of the session tables, which may have yet to count their rows.
   *
   * @param idMs the retention period of the caller's ids, which decides how exact the expiry times must be
   */
  tally(idMs: number): OutcomeTally {
    const stepMs = Math.min(Math.ceil(idMs / EXPIRY_STEPS), this.#tally?.stepMs ?? Infinity);
    if (this.#tally?.stepMs !== stepMs || !this.#tally.isCurrent) this.#tally = new OutcomeTally(this.#engine, stepMs);
    return this.#tally;
  }

  /** Call before a command of the program itself runs with a new id. @throws `HistoryFull` */
  checkRoom(now: number): void {
    const tally = this.tally(this.retention.idMs);
    while (!tally.countSome());
    const limit = this.bytesMax;
    const actual = tally.total.bytes;
    if (actual < QUOTA_WARNING_SHARE * limit) return;
    const fields = { path: 'outcomeBytesMax', limit, actual };
    const describe = (effect: string): string =>
      `the stored outcomes of commands take ${actual} bytes, and outcomeBytesMax is ${limit}, so ${effect}. ` +
      'Let commands return less, shorten `retention.idMs`, or raise the limit';
    if (actual < limit || actual - tally.total.expiredAt(now) < limit)
      return this.#settings.warn('QuotaNearlyReached', fields, () => describe('new ids will soon be refused'));
    const message = describe('a command with a new id is not run until some of them expire');
    throw new MemoirError('HistoryFull', message, { reason: 'OutcomesFull', ...fields });
  }
}
