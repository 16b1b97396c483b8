// Finds a delivery that crashes the process. See ADR 129.
//
// Ordinary attempts write nothing before they begin. After a crash, the deliveries that may have been running are
// suspects. Each attempt of a suspect is marked in the log before its handler is called, and the mark is removed when
// the attempt ends, or when this process stops running the effect. So a mark that the next process finds is a crash.

import type { AttemptMark, Overlap } from '../../log/system-catalog/attempts.js';
import { Cancellation, type Abort } from '../../platform/async/abort.js';
import { ignoreRejection } from '../../platform/async/promises.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { platform } from '../../platform/platform.js';
import { STUCK_MS } from '../../platform/scheduling/hang-watch.js';
import { attemptGate, type Leave, type TurnRequest } from './attempt-gate.js';
import type { QueuedDelivery } from './delivery-queue.js';
import type { DeliveryRecorder } from './delivery-recorder.js';
import type { EffectDefinition } from './effect.js';
import type { OutboxReader } from './outbox-reader.js';
import type { OutboxLog } from './outbox-writer.js';

/** The crashes in a row that park a delivery, if no other handler was running at the last one. */
const CRASHES_MAX = 3;

/** How long the other deliveries wait for the suspects, in ms. */
const TURN_MS = 5000;

/** The factor by which the turn of a suspect grows after each crash that has left its cause open. */
const TURN_GROWTH = 4;

const UNMARKED: AttemptMark = { count: 0, overlap: 'none' };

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
  /** By key, the last write of each mark that this process has to remove. */
  readonly #marking = new Map<string, Promise<unknown>>();
  #stopped = new Cancellation();

  constructor(parts: CrashGuardParts) {
    this.#parts = parts;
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

  /** Call once for each run of a delivery. Returns its mark if it is a suspect. */
  examine({ key, offset, lane }: QueuedDelivery): AttemptMark | undefined {
    const known = this.#suspects?.get(key);
    const mayHaveRun = this.#unknown > 0 && offset <= this.#takeover.head && !this.#lanes.has(lane);
    if (known === undefined && !mayHaveRun) return undefined;
    this.#lanes.add(lane);
    if (known !== undefined) return known;
    this.#unknown--;
    this.#suspects?.set(key, UNMARKED);
    return UNMARKED;
  }

  /**
   * Waits until an attempt may begin, and marks that of a suspect. Returns whether the handler may be called.
   *
   * @param onEntered gets the function that ends the attempt, whatever the result is
   */
  async admit(key: string, mark: AttemptMark | undefined, onEntered: (leave: Leave) => void): Promise<boolean> {
    const stopped = this.#stopped;
    const turn = { exists: false, isOver: false };
    const request = (): TurnRequest | undefined => {
      const ms = mark === undefined ? 0 : this.#turnMs(mark);
      turn.exists = ms > 0;
      const onOvertaken = async (): Promise<void> => {
        turn.isOver = true;
        if (this.#marking.has(key)) await settlesWithin(TURN_MS, this.#mark(key, mark!, 'overtaken'));
      };
      return turn.exists ? { ms, onOvertaken } : undefined;
    };
    // The suspects that began later go first, since this one had survived its turn.
    if (mark?.overlap === 'overtaken') await platform.wait(this.#singlyMs(), stopped);
    const leave = await attemptGate.enter(stopped, request);
    if (leave === undefined) return false;
    onEntered(leave);
    if (mark === undefined) return !isAborted(stopped);
    if (isDecisive(mark)) await attemptGate.waitForOthers(stopped);
    if (isAborted(stopped)) return false;
    const isAlone = turn.exists && !turn.isOver && attemptGate.isAlone;
    return (await this.#mark(key, mark, isAlone ? 'none' : 'joined')) && !isAborted(stopped);
  }

  /** Call when the run of a suspect is over, and its outcome, if any, is recorded. */
  async acquit(key: string, isDue: boolean): Promise<void> {
    this.#suspects?.delete(key);
    // The previous process, too, will have gone on to another delivery while this one waited for a retry.
    if (isDue && this.#takeover.isAfterCrash) this.#unknown++;
    // Recording an outcome has removed the mark.
    if (isDue) await this.#unmark(key);
    else this.#marking.delete(key);
  }

  /** Ends all waits, and removes the marks of the running attempts: a clean stop is no crash. */
  stop(): void {
    this.#stopped.abort();
    this.#stopped = new Cancellation();
    for (const key of this.#marking.keys()) ignoreRejection(this.#unmark(key));
  }

  #readMarks(): Map<string, AttemptMark> {
    const { reader, definition } = this.#parts;
    // After a clean stop, a mark only shows that its removal has failed. The next attempt replaces it.
    const marks = reader
      .marksOf(definition.name)
      .map(([key, mark]) => [key, this.#takeover.isAfterCrash ? mark : UNMARKED] as const);
    const rank = ({ overlap }: AttemptMark): number => (overlap === 'overtaken' ? 1 : 0);
    this.#first = marks.toSorted(([, a], [, b]) => rank(a) - rank(b)).map(([key]) => key);
    return new Map(marks);
  }

  /** The time that is left for running singly. It begins with the first suspect. */
  #singlyMs(): number {
    this.#singlyUntil ??= platform.elapsed() + TURN_MS;
    return Math.max(0, this.#singlyUntil - platform.elapsed());
  }

  #turnMs(mark: AttemptMark): number {
    const singlyMs = this.#singlyMs();
    return isDecisive(mark) ? Math.min(TURN_MS * TURN_GROWTH ** (mark.count + 1 - CRASHES_MAX), STUCK_MS) : singlyMs;
  }

  /** Resolves with false if the mark will not be written here. */
  #mark(key: string, { count }: AttemptMark, overlap: Overlap): Promise<boolean> {
    const write = () => this.#parts.recorder.commit(() => ({ kind: 'mark', key, count: count + 1, overlap }));
    const written = this.#marking.get(key)?.then(write) ?? write();
    this.#marking.set(key, written);
    return written;
  }

  async #unmark(key: string): Promise<void> {
    const { writer, definition } = this.#parts;
    const written = this.#marking.get(key);
    if (written === undefined) return;
    this.#marking.delete(key);
    await written;
    // One try, also if another process runs the effect by now. The log reports its own failures.
    await writer.commit(definition.name, () => ({ kind: 'mark', key, ...UNMARKED })).catch(() => undefined);
  }
}

/** True if a delivery is to be parked for its crashes. */
export function isGuilty({ count, overlap }: AttemptMark): boolean {
  return count >= CRASHES_MAX && overlap === 'none';
}

/** True if a crash during the next attempt can park the delivery, so that attempt must run alone. */
function isDecisive({ count }: AttemptMark): boolean {
  return count + 1 >= CRASHES_MAX;
}

/** A function, so that the compiler does not assume that the signal is unchanged after an await. */
function isAborted(signal: Abort): boolean {
  return signal.aborted;
}
