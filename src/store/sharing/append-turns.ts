import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { Block } from '../../storage/blocks/block.js';
import { Cancellation } from '../../platform/async/abort.js';
import { platform } from '../../platform/platform.js';

/** A process that has not appended for this time no longer has a turn, in ms. */
const ACTIVE_MS = 500;

/** How long processes keep taking turns after the last sign of contention, in ms. */
const CONTENDED_MS = 1000;

/** Consecutive conflicts that indicate contention. A single one only means that the process was a block behind. */
export const LOSSES_MIN = 2;

/** A process reserves the next append after it has lost this many consecutive races that involve a marker. */
const MARKER_LOSSES_MIN = 4;

/** Turn-taking stops after this many unfinished turns in a row, which show that there is little to write. */
const UNFINISHED_MAX = 2;

/** The longest time that new transactions wait for the last append of a turn, in ms. */
const APPEND_MS_MAX = 1000;

/**
 * The length of a round, with one turn for each process, in ms. Several appends in a turn are faster than one: the next
 * process first has to apply what the others have written, and to run its transactions again.
 */
const ROUND_MS = 60;

/** A process that takes longer to begin its turn was not waiting for it, in ms. */
const HANDOVER_MS_MAX = 100;

/** How often an appending process polls for turn requests, in ms. */
const POLL_MS = 40;

/** A turn is skipped after this multiple of the average handover or append time; once begun, after half of that. */
const TURN_TIMEOUT_FACTOR = 4;

/** The longest wait for a process that has reserved the next append, in ms. */
const RESERVED_MS_MAX = 20_000;

/** The weight of the newest sample in the moving averages. */
const WEIGHT = 1 / 4;

/**
 * Lets processes that write to one log append in turn, in the order of their ids. Without turns, the process that has
 * just appended is usually first again, and the transactions of the others run in vain. A flag marks the last block of
 * a turn. A process may have nothing to write when it is its turn, so the next one goes on after a while. As long as
 * conflicts are rare, nobody waits. Turns only save work: correctness rests on compare-and-append.
 *
 * In a handover, one process finishes its turn, and the next in order appends. Only handovers are timed, and only they
 * prolong the turns. Any other pause between two blocks includes a wait that this class has caused.
 */
export class AppendTurns {
  readonly #log: Pick<BlockLog, 'process' | 'askForTurn' | 'readTurnRequest' | 'report'>;
  /** When each process last appended, or asked for a turn. */
  readonly #active = new Map<string, number>();
  /** The process that has appended the newest entries, and when. */
  #lastWriter = '';
  #lastAt = -Infinity;
  /** When its turn began, and whether it is over. */
  #turnAt = -Infinity;
  #isTurnOver = false;
  /** When processes were last seen to compete. */
  #contendedAt = -Infinity;
  /** The number of append conflicts that this process has had since its last successful append. */
  #losses = 0;
  /** The number of races involving a marker that this process has lost since its last block. */
  #markerLosses = 0;
  /** The turns in a row that were left unfinished. */
  #unfinished = 0;
  /** When the current append of this process began, and whether it is the last of its turn. */
  #appendingAt = -Infinity;
  #isEnding = false;
  /** The average time of a handover, in ms. */
  #handoverMs = 5;
  /** The average time of an append of this process, in ms. */
  #appendMs = 5;
  #isAsking = false;
  /** When this process last polled for a turn request, and the id of the one that it found. */
  #polledAt = -Infinity;
  #requestId: string | undefined;
  /** The process that has reserved the next append, which may be this one. */
  #reserved: { readonly process: string; readonly until: number } | undefined;
  /** Wakes the waiting calls. Undefined if there are none. */
  #changed: Cancellation | undefined;
  #waiting: Promise<void> | undefined;

  constructor(log: Pick<BlockLog, 'process' | 'askForTurn' | 'readTurnRequest' | 'report'>) {
    this.#log = log;
  }

  record({ process, bodies, endsTurn }: Pick<Block, 'process' | 'bodies' | 'endsTurn'>): void {
    if (process === this.#log.process) {
      if (this.#markerLosses >= MARKER_LOSSES_MIN) this.release();
      this.#markerLosses = 0;
    } else if (process === this.#reserved?.process) {
      this.#reserved = undefined;
      this.#notify();
    }
    if (bodies.length === 0) return;
    const now = platform.elapsed();
    if (process === this.#log.process && this.#appendingAt > 0) {
      this.#appendMs += (now - this.#appendingAt - this.#appendMs) * WEIGHT;
    }
    this.#active.set(process, now);
    if (process === this.#log.process) this.#losses = 0;
    if (process !== this.#lastWriter || this.#isTurnOver) this.#recordTurn(process, now);
    this.#lastWriter = process;
    this.#lastAt = now;
    this.#appendingAt = -Infinity;
    this.#isTurnOver = endsTurn === true;
    this.#notify();
  }

  /** Must be called when transactions are reverted because another process was first. */
  recordConflict(): void {
    if (++this.#losses >= LOSSES_MIN) this.#contendedAt = platform.elapsed();
    // Delay the reverted transactions until the other process's block arrives.
    this.#isEnding = true;
  }

  /**
   * Must be called when another process has appended first, and either block was a marker. Markers do not wait for a
   * turn, so a process with a slow connection could lose every such race.
   */
  recordMarkerLoss(attemptMs: number): void {
    if (++this.#markerLosses % MARKER_LOSSES_MIN === 0) void this.reserve(attemptMs);
  }

  /** Requests a turn, unless this process is already in the round. Call it when others keep it from appending. */
  ask(): void {
    const { process } = this.#log;
    if (this.#isAsking || platform.elapsed() - (this.#active.get(process) ?? -Infinity) < ACTIVE_MS / 2) return;
    this.#isAsking = true;
    const end = (): void => void (this.#isAsking = false);
    const succeed = (): void => void this.#active.set(process, platform.elapsed());
    // If it fails, the next conflict asks again.
    void this.#log.askForTurn().then(succeed, this.#log.report).finally(end);
  }

  /**
   * Asks the others to wait for an append that takes longer to prepare than a turn. They may append once more before
   * they see that, so there is time for several attempts.
   */
  async reserve(attemptMs: number): Promise<void> {
    this.#reserved = { process: this.#log.process, until: 0 };
    await this.#log.askForTurn(Math.ceil(3 * (attemptMs + POLL_MS))).catch(this.#log.report);
  }

  /** Withdraws a reservation, so that no process finds it later. */
  release(): void {
    if (this.#reserved?.process !== this.#log.process) return;
    this.#reserved = undefined;
    void this.#log.askForTurn().catch(this.#log.report);
  }

  /** Resolves when a transaction can run with a good chance that it need not run again. */
  async ready(): Promise<void> {
    if (this.#readyInMs() <= 0) return;
    this.#waiting ??= this.#wait(() => this.#readyInMs()).finally(() => (this.#waiting = undefined));
    await this.#waiting;
  }

  /** Resolves when it is this process's turn. */
  async next(): Promise<void> {
    // Poll for turn requests unless the log is idle: the result only affects later appends, and would be stale.
    if (platform.elapsed() - this.#lastAt < RESERVED_MS_MAX) void this.#pollRequest();
    await this.#wait(() => this.#turnInMs());
  }

  /** Resolves when a marker may be appended: it only waits for the reservations of other processes. */
  async nextMarker(): Promise<void> {
    void this.#pollRequest();
    await this.#wait(() => this.#reservedInMs());
  }

  /** Must be called when an append begins. Returns whether it ends the turn of this process. */
  recordStart(): boolean {
    const now = platform.elapsed();
    this.#appendingAt = now;
    const turnMs = ROUND_MS / this.#ring().length;
    const isFirst = this.#lastWriter !== this.#log.process || this.#isTurnOver;
    const endsAt = (isFirst ? now + this.#appendMs : this.#turnAt) + turnMs;
    this.#isEnding = this.#isContended() && now + 2 * this.#appendMs > endsAt;
    return this.#isEnding;
  }

  /** Call with the first block of a turn, before it becomes the last one. */
  #recordTurn(process: string, now: number): void {
    this.#turnAt = now;
    const isContended = this.#isContended();
    this.#unfinished = isContended && !this.#isTurnOver ? this.#unfinished + 1 : 0;
    if (!isContended) return;
    const pauseMs = now - this.#lastAt;
    if (!this.#isTurnOver) {
      if (this.#unfinished >= UNFINISHED_MAX && this.#losses < LOSSES_MIN) this.#contendedAt = -Infinity;
    } else if (process === this.#lastWriter) {
      // The others have missed their turns, perhaps because their connections are slow.
      if (this.#placeOf(process) > 0) this.#handoverMs = Math.min(HANDOVER_MS_MAX, 2 * this.#handoverMs);
    } else if (this.#placeOf(process) === 0 && pauseMs < HANDOVER_MS_MAX) {
      this.#contendedAt = now;
      this.#handoverMs += (pauseMs - this.#handoverMs) * WEIGHT;
    }
  }

  /** Gives a turn to a process that has asked for one. */
  async #pollRequest(): Promise<void> {
    if (platform.elapsed() - this.#polledAt <= POLL_MS) return;
    this.#polledAt = Infinity;
    // Only report a failed poll: an unreachable database will not accept appends either.
    const request = await this.#log.readTurnRequest().catch(this.#log.report);
    this.#polledAt = platform.elapsed();
    if (request === undefined || request.id === this.#requestId) return;
    this.#requestId = request.id;
    if (request.process === this.#log.process) return;
    this.#active.set(request.process, this.#polledAt);
    this.#contendedAt = this.#polledAt;
    if (request.process === this.#reserved?.process) this.#reserved = undefined;
    // Ignore another process's reservation if this one has its own. The faster of the two then appends.
    if (request.reservedMs > 0 && this.#reserved?.process !== this.#log.process)
      this.#reserved = {
        process: request.process,
        until: this.#polledAt + Math.min(request.reservedMs, RESERVED_MS_MAX),
      };
    this.#notify();
  }

  #notify(): void {
    this.#changed?.abort();
    this.#changed = undefined;
  }

  async #wait(remainingMs: () => number): Promise<void> {
    const start = platform.elapsed();
    for (let ms = remainingMs(); ms > 0; ms = remainingMs()) {
      // The reservation may have been withdrawn.
      if (this.#reserved !== undefined) void this.#pollRequest();
      // Request a turn after waiting a whole round, since the others may not know that this process waits.
      else if (platform.elapsed() - start > ROUND_MS) this.ask();
      this.#changed ??= new Cancellation();
      await platform.wait(ms, this.#changed);
    }
  }

  #readyInMs(): number {
    if (!this.#isContended()) return 0;
    // A transaction that runs during the last append of a turn would conflict with the turns of the others.
    const answeredInMs = this.#isEnding ? this.#appendingAt + APPEND_MS_MAX - platform.elapsed() : 0;
    return Math.max(this.#turnInMs(), answeredInMs);
  }

  /** The time until a reservation of another process must be checked again. */
  #reservedInMs(): number {
    return Math.min((this.#reserved?.until ?? 0) - platform.elapsed(), POLL_MS);
  }

  #turnInMs(): number {
    const reservedMs = this.#reservedInMs();
    if (reservedMs > 0) return reservedMs;
    if (!this.#isContended()) return 0;
    const { process } = this.#log;
    const isMine = this.#lastWriter === process && !this.#isTurnOver;
    if (isMine) return 0;
    const place = this.#placeOf(process);
    const turns = this.#isTurnOver ? place : place + 1 / 2;
    return this.#lastAt + turns * TURN_TIMEOUT_FACTOR * Math.max(this.#handoverMs, this.#appendMs) - platform.elapsed();
  }

  /** The number of processes whose turns come between the newest turn and that of an active process. */
  #placeOf(process: string): number {
    const ring = this.#ring();
    const after = ring.filter((other) => other > this.#lastWriter);
    return [...after, ...ring.slice(0, ring.length - after.length)].indexOf(process);
  }

  #isContended(): boolean {
    return platform.elapsed() - this.#contendedAt < CONTENDED_MS;
  }

  /** The active processes, in the order of their turns. */
  #ring(): readonly string[] {
    const from = platform.elapsed() - ACTIVE_MS;
    for (const [process, at] of this.#active) if (at < from) this.#active.delete(process);
    return [...new Set([...this.#active.keys(), this.#log.process])].sort();
  }
}
