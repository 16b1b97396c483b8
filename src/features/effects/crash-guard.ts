// Finds a delivery that crashes the process. See ADR 129.
//
// Ordinary attempts write nothing before they begin. After a crash, the deliveries that may have been running are
// suspects. A suspect is marked in the log before its handler is called, and the mark is removed when the delivery
// ends, some time after it has failed, or when this process stops running the effect. So a mark that the next process
// finds is a crash. It may have another cause, so the process must survive without the suspect before the attempt that
// can park it.

import type { AttemptMark, Overlap } from '../../log/system-catalog/attempts.js';
import { Cancellation, type Abort } from '../../platform/async/abort.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { platform } from '../../platform/platform.js';
import { STUCK_MS } from '../../platform/scheduling/hang-watch.js';
import { attemptGate, type Leave, type TurnRequest } from './attempt-gate.js';
import type { QueuedDelivery } from './delivery-queue.js';
import type { DeliveryRecorder } from './delivery-recorder.js';
import type { EffectDefinition } from './effect.js';
import type { OutboxReader } from './outbox-reader.js';
import type { OutboxLog } from './outbox-writer.js';
import { SuspectWatch, UNMARKED } from './suspect-watch.js';

/** The crashes in a row that park a delivery, if no other handler was running at the last one. */
const CRASHES_MAX = 3;

/** How long the other deliveries wait for the suspects, in ms. */
const TURN_MS = 5000;

/** The factor by which the turn of a suspect grows after each crash that has left its cause open. */
const TURN_GROWTH = 4;

/** A suspect is held back for this many of the turns within which the process has crashed. */
const HELD_TURNS = 3;

/** How many new suspects keep their marks while they wait for a retry. In an outage, all deliveries may fail. */
const WAITING_MAX = 10;

/** The order of marked deliveries at a start. The first can run alone, however long the handlers of the others take. */
const RANKS: Record<Overlap, number> = { none: 0, shared: 0, joined: 1, overtaken: 2 };

export interface CrashGuardParts {
  readonly definition: EffectDefinition;
  readonly reader: OutboxReader;
  readonly recorder: DeliveryRecorder;
  readonly writer: OutboxLog;
}

/** What this process knows of the one that ran the effect before it. */
interface Takeover {
  readonly isAfterCrash: boolean;
  /** The newest batch whose deliveries that process may have begun. */
  readonly head: number;
}

/** Chooses the suspects among the deliveries of one effect, and marks their attempts. */
export class CrashGuard {
  readonly #parts: CrashGuardParts;
  #takeover: Takeover = { isAfterCrash: false, head: 0 };
  /** By key, the suspects with the marks that earlier processes have left. Undefined until they are read. */
  #suspects: Map<string, AttemptMark> | undefined;
  /** The suspects that go ahead of the queue. */
  #first: string[] = [];
  /** How many more deliveries may have been running. */
  #unknown = 0;
  /** The lanes that have had a suspect: their later deliveries cannot have been running. */
  #lanes = new WeakSet<object>();
  /** Until when suspects run singly, by the monotonic clock. */
  #singlyUntil: number | undefined;
  /** The suspects that have been held back, and whose next attempt has not begun. */
  readonly #held = new Set<string>();
  /** By key, the marks that this process has to remove. */
  readonly #watches = new Map<string, SuspectWatch>();
  #stopped = new Cancellation();

  constructor(parts: CrashGuardParts) {
    this.#parts = parts;
  }

  /** Whether a suspect is held back. Closing the store would forget its crashes. */
  get isHolding(): boolean {
    const { reader } = this.#parts;
    return [...this.#held].some((key) => reader.delivery(key) !== undefined);
  }

  /** Call before this process begins to run the effect. */
  takeOver(isAfterCrash: boolean): void {
    const { reader, definition } = this.#parts;
    this.#takeover = { isAfterCrash, head: reader.head };
    this.#suspects = undefined;
    this.#unknown = isAfterCrash ? definition.concurrency : 0;
    this.#lanes = new WeakSet();
    this.#singlyUntil = undefined;
  }

  /** Takes the next delivery from the queue: first those during which the process has crashed. */
  take(): QueuedDelivery | undefined {
    const { reader, definition } = this.#parts;
    const queue = reader.queueOf(definition.name);
    this.#suspects ??= this.#readMarks();
    while (this.#first.length > 0) {
      const delivery = queue.takeByKey(this.#first.shift()!);
      if (delivery !== undefined) return delivery;
    }
    return queue.take();
  }

  /** Call once for each run of a delivery. Returns its mark if it is a suspect that this process has not tried. */
  examine({ key, offset, lane }: QueuedDelivery): AttemptMark | undefined {
    this.#watches.get(key)?.noteRetry();
    const known = this.#suspects?.get(key);
    const mayHaveRun = this.#unknown > 0 && offset <= this.#takeover.head && !this.#lanes.has(lane);
    if (known === undefined && !mayHaveRun) return undefined;
    this.#lanes.add(lane);
    if (known !== undefined) return known;
    this.#unknown--;
    this.#suspects?.set(key, UNMARKED);
    return UNMARKED;
  }

  /** How long the process must survive without a suspect before its attempt, in ms; undefined if it may begin. */
  holdBack(key: string, mark: AttemptMark): number | undefined {
    if (!isDecisive(mark) || mark.overlap === 'shared' || this.#held.delete(key)) return undefined;
    this.#held.add(key);
    return HELD_TURNS * turnMs(mark.count - 1);
  }

  /**
   * Waits until an attempt may begin, and marks that of a suspect. Returns whether the handler may be called.
   *
   * @param onEntered gets the function that ends the attempt, whatever the result is
   */
  async admit(key: string, mark: AttemptMark | undefined, onEntered: (leave: Leave) => void): Promise<boolean> {
    const stopped = this.#stopped;
    const isDeciding = mark !== undefined && isDecisive(mark);
    const turn = { isOver: false };
    const onOvertaken = async (): Promise<void> => {
      turn.isOver = true;
      await this.#endSolitude(key);
    };
    const request = (): TurnRequest | undefined => {
      if (mark === undefined) return undefined;
      const ms = isDeciding ? turnMs(mark.count) : this.#singlyMs();
      return ms > 0 ? { ms, onOvertaken } : undefined;
    };
    // The suspects that began later go first, since this one had survived its turn.
    if (mark?.overlap === 'overtaken') await platform.wait(this.#singlyMs(), stopped);
    const leave = await attemptGate.enter(stopped, request);
    if (leave === undefined) return false;
    onEntered(leave);
    if (mark === undefined) return !isAborted(stopped);
    const enteredAt = platform.elapsed();
    if (isDeciding) await attemptGate.waitForOthers(stopped);
    if (isAborted(stopped)) return false;
    const { definition, recorder, writer } = this.#parts;
    const watch = new SuspectWatch({ effect: definition.name, recorder, writer }, key, mark.count);
    this.#watches.set(key, watch);
    const isAlone = isDeciding && !turn.isOver && attemptGate.isAlone;
    if (isAlone) watch.aloneUntil = enteredAt + turnMs(mark.count);
    const isMarked = await watch.mark(isAlone ? 'none' : isDeciding ? 'shared' : 'joined');
    // The longest turn has no end of its own, so that a handler is found however long it takes to crash.
    if (turnMs(mark.count) < STUCK_MS) void watch.markSurvival(turnMs(mark.count));
    return isMarked && !isAborted(stopped);
  }

  /**
   * Call when an attempt has failed. A suspect that runs alone keeps its turn, since the crash may still come. Resolves
   * with the rest of the wait for its retry, in ms, or with undefined if the retry is due within the turn.
   */
  async waitInTurn(key: string, waitMs: number): Promise<number | undefined> {
    const watch = this.#watches.get(key);
    if (watch?.aloneUntil === undefined) return waitMs;
    const leftMs = Math.max(0, Math.min(watch.aloneUntil - platform.elapsed(), watch.remainingMs));
    const isInTurn = waitMs < Math.min(leftMs, watch.retriesUntil - platform.elapsed());
    await platform.wait(isInTurn ? waitMs : leftMs, this.#stopped);
    return isInTurn ? undefined : Math.max(0, waitMs - leftMs);
  }

  /** Call when the first run of a suspect is over, before it leaves the gate. */
  async endFirstRun(key: string, isDue: boolean): Promise<void> {
    this.#suspects?.delete(key);
    if (!isDue) return;
    // The previous process, too, will have gone on to another delivery while this one waited for a retry.
    if (this.#takeover.isAfterCrash) this.#unknown++;
    await this.#endSolitude(key);
  }

  /** Call when any run is over, and its outcome, if any, is recorded. */
  endRun(key: string, isDue: boolean): void {
    const watch = this.#watches.get(key);
    if (watch === undefined) return;
    if (!isDue) return this.#acquit(key, false);
    void watch.expire(() => this.#acquit(key, true));
    const waiting = [...this.#watches].filter(([, { isWaiting, crashes }]) => isWaiting && crashes === 0);
    if (waiting.length > WAITING_MAX) this.#acquit(waiting[0]![0], true);
  }

  /** Ends all waits, and removes the marks that this process has written: a clean stop is no crash. */
  stop(): void {
    this.#stopped.abort();
    this.#stopped = new Cancellation();
    this.#held.clear();
    for (const key of this.#watches.keys()) this.#acquit(key, true);
  }

  #readMarks(): Map<string, AttemptMark> {
    const { reader, definition } = this.#parts;
    // After a clean stop, a mark only shows that its removal has failed. The next attempt replaces it.
    const marks = reader
      .marksOf(definition.name)
      .map(([key, mark]) => [key, this.#takeover.isAfterCrash ? mark : UNMARKED] as const);
    this.#first = marks.toSorted(([, a], [, b]) => RANKS[a.overlap] - RANKS[b.overlap]).map(([key]) => key);
    return new Map(marks);
  }

  /** The time that is left for running singly. It begins with the first suspect. */
  #singlyMs(): number {
    this.#singlyUntil ??= platform.elapsed() + TURN_MS;
    return Math.max(0, this.#singlyUntil - platform.elapsed());
  }

  /** Call before other handlers begin, so that a crash of theirs does not park the suspect. */
  async #endSolitude(key: string): Promise<void> {
    const watch = this.#watches.get(key);
    if (watch?.aloneUntil !== undefined) await settlesWithin(TURN_MS, watch.mark('overtaken'));
  }

  #acquit(key: string, isDue: boolean): void {
    void this.#watches.get(key)?.end(isDue);
    this.#watches.delete(key);
  }
}

/** True if a delivery is to be parked for its crashes. */
export function isGuilty({ count, overlap }: AttemptMark): boolean {
  return count >= CRASHES_MAX && overlap === 'none';
}

/**
 * True if a crash during the next attempt can park the delivery, so that attempt must run alone. The last crash must
 * have come within the turn: otherwise it is not known how long the process has to survive without the delivery.
 */
function isDecisive({ count, overlap }: AttemptMark): boolean {
  return count + 1 >= CRASHES_MAX && overlap !== 'overtaken';
}

/** The turn of a suspect after a number of crashes, in ms. */
function turnMs(crashes: number): number {
  return Math.min(TURN_MS * TURN_GROWTH ** Math.max(0, crashes + 1 - CRASHES_MAX), STUCK_MS);
}

/** A function, so that the compiler does not assume that the signal is unchanged after an await. */
function isAborted(signal: Abort): boolean {
  return signal.aborted;
}
