import type { BlockLog } from '../../storage/blocks/block-log.js';
import { SilenceDetector } from '../../storage/blocks/silence-detector.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import type { OutboxReader } from './outbox-reader.js';
import type { OutboxWriter } from './outbox-writer.js';

export interface EffectLeaseParts {
  readonly log: BlockLog;
  readonly takeoverMs: number;
  readonly reader: OutboxReader;
  readonly writer: OutboxWriter;
}

/**
 * Elects the process that runs an effect when several processes write to the log. The runner is recorded in the effects
 * table, so log order decides between concurrent claims. The runner sends heartbeats outside the log. If it closes or
 * its heartbeats stop, another process takes over.
 *
 * A runner with deliveries that only a newer release handles releases the effect once, and lets others claim it first.
 */
export class EffectLease {
  readonly #parts: EffectLeaseParts;
  readonly #closed = new AbortController();
  readonly #silence: SilenceDetector;
  /** By effect: how many deliveries were left to a newer release when this process last gave it up. */
  readonly #offered = new Map<string, number>();
  #watching: Promise<void> = Promise.resolve();
  #onClaim: (effect: string, isAfterCrash: boolean) => void = () => undefined;

  constructor(parts: EffectLeaseParts) {
    this.#parts = parts;
    this.#silence = new SilenceDetector(parts.takeoverMs);
  }

  start(onClaim: (effect: string, isAfterCrash: boolean) => void): void {
    this.#onClaim = onClaim;
    this.#watching = this.#watch();
  }

  /** Stops without notifying the other processes. */
  stop(): void {
    this.#closed.abort();
  }

  /** Lets other processes take over at once. */
  async close(): Promise<void> {
    this.stop();
    await this.#watching;
    const { log } = this.#parts;
    const held = this.#held;
    if (held.length === 0) return;
    try {
      for (const effect of held) await this.#pass(effect, log.process, undefined);
      await log.endHeartbeat(log.process);
    } catch {
      // The other processes take over when they miss the heartbeats.
    }
  }

  get #effects(): readonly string[] {
    return this.#parts.reader.outbox.effects.map(({ name }) => name);
  }

  get #held(): readonly string[] {
    const { reader, log } = this.#parts;
    return this.#effects.filter((effect) => reader.rowOf(effect)?.runner === log.process);
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  async #watch(): Promise<void> {
    const { log } = this.#parts;
    while (!this.#isClosed()) {
      const before = platform.elapsed();
      try {
        if (this.#held.length > 0) await log.sendHeartbeat(log.process);
        for (const effect of this.#effects) await this.#check(effect);
      } catch (error) {
        this.#silence.forget();
        const isOvertaken = error instanceof MemoirError && error.code === 'Conflict';
        if (!isOvertaken && !this.#isClosed()) log.report(error);
      }
      await log.tick(this.#silence.intervalMs, this.#closed.signal);
      this.#silence.noteRound(platform.elapsed() - before);
    }
  }

  async #check(effect: string): Promise<void> {
    const { reader, log } = this.#parts;
    const row = reader.rowOf(effect);
    // An effect without a row has nothing to do yet.
    if (row === undefined) return;
    const { runner } = row;
    if (reader.isForeign) return runner === log.process ? this.#pass(effect, runner, undefined) : undefined;
    if (runner === log.process) return this.#offer(effect);
    const { left } = reader.queueOf(effect);
    if (runner !== undefined || left > 0) {
      const heartbeat = runner === undefined ? '' : `${runner} ${await log.readHeartbeat(runner)}`;
      if (!this.#silence.check(effect, heartbeat)) return;
    }
    // Claim the effect: a process of a newer release would have done so by now.
    this.#offered.set(effect, runner === undefined ? left : 0);
    this.#onClaim(effect, runner !== undefined);
    await this.#pass(effect, runner, log.process);
    this.#silence.forget(effect);
    // Deleting the old runner's heartbeat is only cleanup.
    if (runner !== undefined) await log.endHeartbeat(runner);
  }

  /** Gives an effect up if there are new deliveries for a newer release, and no handler is running. */
  async #offer(effect: string): Promise<void> {
    const { reader, log } = this.#parts;
    const { left, isIdle } = reader.queueOf(effect);
    const offered = this.#offered.get(effect) ?? 0;
    if (left <= offered) this.#offered.set(effect, left);
    else if (isIdle) await this.#pass(effect, log.process, undefined);
  }

  /** Changes an effect's runner from `from` to `to`, by compare-and-set. */
  async #pass(effect: string, from: string | undefined, to: string | undefined): Promise<void> {
    await this.#parts.writer.write(effect, (tx) => {
      const effects = tx.writer(EFFECTS_TABLE);
      const row = effects.getOrThrow(effect);
      if (row['runner'] !== from) throw new MemoirError('Conflict', `another process runs ${effect}`);
      effects.update(effect, { runner: to });
    });
  }
}
