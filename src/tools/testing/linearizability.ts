import { equalPlain } from '../../core/facade.js';

/** An operation of a client, with its times and its result. */
export interface Operation<I = unknown, O = unknown> {
  /** The time of the call, by a clock that all operations share. */
  readonly called: number;
  /** The time of the response; undefined if there was none. Such an operation may take effect later, or never. */
  readonly returned: number | undefined;
  readonly input: I;
  /** The response; ignored if `returned` is undefined. */
  readonly output?: O;
}

/** How operations behave when they run one after the other. */
export interface SequentialModel<S, I, O> {
  readonly initial: S;
  /** Returns the state after an operation, and its response. Must not modify its arguments. */
  readonly step: (state: S, input: I) => readonly [state: S, output: O];
  /** The key of an operation, if operations on different keys are independent. Each key is then checked separately. */
  readonly about?: (input: I) => string;
}

/** Why a history is not linearizable. */
export interface NotLinearizable<I, O> {
  /** The key of the operations, if the model has `about`. */
  readonly about: string | undefined;
  /** The longest valid order of operations that was found. */
  readonly explained: readonly Operation<I, O>[];
  /** The operation that returned next, and fits nowhere in that order. */
  readonly unexplained: Operation<I, O>;
}

/** The search gives up after this many steps. */
const STEPS_MAX = 2_000_000;

/**
 * Checks whether a history of concurrent operations is linearizable: whether there is a sequential order in which each
 * operation takes effect between its call and its return. Operations without a response may take effect at any later
 * time, or never. It uses the search of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993) with Lowe's
 * cache of visited states ("Testing for linearizability", 2017).
 *
 * @param history the operations, in any order
 * @param model their sequential behavior; see {@link SequentialModel}
 * @returns undefined if the history is linearizable; otherwise the longest valid order, and the operation that does not
 *   fit
 * @throws `RangeError` for an operation that returns before it is called; an `Error` if the search is undecided after
 *   two million steps: check a shorter history, or add `about` to the model
 *
 * @example
 * ```ts
 * import { linearizable } from 'memoir/testing';
 *
 * const step = (value: number, set: number | undefined) => [set ?? value, set ?? value] as const;
 * const register = { initial: 0, step };
 * const write = { called: 1, returned: 4, input: 7, output: 7 };
 * const early = { called: 2, returned: 3, input: undefined, output: 7 };
 * const stale = { called: 5, returned: 6, input: undefined, output: 0 };
 * console.log(linearizable([write, early], register)); // undefined
 * console.log(linearizable([write, early, stale], register)?.unexplained.called); // 5
 * ```
 */
export function linearizable<S, I, O>(
  history: readonly Operation<I, O>[],
  model: SequentialModel<S, I, O>,
): NotLinearizable<I, O> | undefined {
  const { about } = model;
  const invalid = history.find(({ called, returned = Infinity }) => !(called <= returned));
  if (invalid !== undefined)
    throw new RangeError(`an operation returned at ${invalid.returned}, before its call at ${invalid.called}`);
  if (about === undefined) return explain(history, model, undefined);
  const parts = new Map<string, Operation<I, O>[]>();
  for (const operation of history) {
    const name = about(operation.input);
    const part = parts.get(name);
    if (part === undefined) parts.set(name, [operation]);
    else part.push(operation);
  }
  for (const [name, part] of parts) {
    const found = explain(part, model, name);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** A call or a return, in the linked list of operations that are not ordered yet. */
interface CallEvent<I, O> {
  readonly number: number;
  readonly operation: Operation<I, O>;
  /** The return of a call; undefined for a return itself. */
  readonly end: CallEvent<I, O> | undefined;
  previous: CallEvent<I, O> | undefined;
  next: CallEvent<I, O> | undefined;
}

/** A position in the order: its operation, the state after it, and the candidates for the next position. */
interface Frame<S, I, O> {
  /** Undefined for the initial state. */
  readonly call: CallEvent<I, O> | undefined;
  readonly state: S;
  readonly candidates: readonly CallEvent<I, O>[];
  /** The number of candidates that have been tried. */
  tried: number;
}

function explain<S, I, O>(
  history: readonly Operation<I, O>[],
  { initial, step }: SequentialModel<S, I, O>,
  about: string | undefined,
): NotLinearizable<I, O> | undefined {
  const events = new EventList(history);
  const visited = new VisitedStates<S>();
  const order: Frame<S, I, O>[] = [];
  let best: NotLinearizable<I, O> | undefined;
  const push = (call: CallEvent<I, O> | undefined, state: S): void => {
    order.push({ call, state, candidates: events.candidates(), tried: 0 });
  };
  push(undefined, initial);
  while (events.firstReturn !== undefined) {
    const frame = order.at(-1)!;
    if (frame.tried === frame.candidates.length) {
      // No candidate fits here, so the search backtracks.
      if (best === undefined || order.length > best.explained.length + 1) {
        const explained = order.flatMap(({ call }) => call?.operation ?? []);
        best = { about, explained, unexplained: events.firstReturn.operation };
      }
      order.pop();
      if (frame.call === undefined) return best;
      events.unlift(frame.call);
      continue;
    }
    const call = frame.candidates[frame.tried++]!;
    const { input, returned, output } = call.operation;
    const [state, answer] = step(frame.state, input);
    // An operation without a response matters only if it changes the state.
    if (returned === undefined ? equalPlain(state, frame.state) : !equalPlain(answer, output)) continue;
    events.lift(call);
    if (visited.isNew(events.key(), events.open, state)) push(call, state);
    else events.unlift(call);
  }
  return undefined;
}

/** The unordered operations: calls and returns by time, calls first. Calls that never returned are kept separately. */
class EventList<I, O> {
  readonly #head: Pick<CallEvent<I, O>, 'next'> = { next: undefined };
  readonly #open: CallEvent<I, O>[] = [];
  /** 1 for each ordered operation that returned, by its number in the order of calls. */
  readonly #placed: Uint8Array;
  #count = 0;
  /** A bit for each ordered operation that never returned. */
  open = 0n;

  constructor(history: readonly Operation<I, O>[]) {
    const known: { readonly at: number; readonly event: CallEvent<I, O> }[] = [];
    let returns = 0;
    for (const operation of history.toSorted((a, b) => a.called - b.called)) {
      const { called, returned } = operation;
      const number = returned === undefined ? this.#open.length : returns++;
      const end: CallEvent<I, O> = { number, operation, end: undefined, previous: undefined, next: undefined };
      const call: CallEvent<I, O> = { number, operation, end, previous: undefined, next: undefined };
      if (returned === undefined) this.#open.push(call);
      else known.push({ at: called, event: call }, { at: returned, event: end });
    }
    this.#placed = new Uint8Array(returns);
    known.sort((a, b) => a.at - b.at || Number(a.event.end === undefined) - Number(b.event.end === undefined));
    let last: CallEvent<I, O> | undefined;
    for (const { event } of known) {
      event.previous = last;
      (last ?? this.#head).next = event;
      last = event;
    }
  }

  /** Identifies the ordered operations that returned: the first unordered one, and the ordered ones after it. */
  key(): string {
    const first = this.#head.next?.number ?? this.#count;
    const parts = [first];
    for (let number = first + 1; parts.length <= this.#count - first; number++)
      if (this.#placed[number] === 1) parts.push(number);
    return parts.join();
  }

  /** The earliest return. Its operation must be ordered before any that was called later. */
  get firstReturn(): CallEvent<I, O> | undefined {
    let event = this.#head.next;
    while (event?.end !== undefined) event = event.next;
    return event;
  }

  /** The operations that may come next: those called before the first return. Those that never returned come last. */
  candidates(): readonly CallEvent<I, O>[] {
    const found: CallEvent<I, O>[] = [];
    let event = this.#head.next;
    for (; event?.end !== undefined; event = event.next) found.push(event);
    const until = event?.operation.returned ?? Infinity;
    for (const call of this.#open)
      if ((this.open & bitOf(call)) === 0n && call.operation.called <= until) found.push(call);
    return found;
  }

  lift(call: CallEvent<I, O>): void {
    if (call.operation.returned === undefined) {
      this.open |= bitOf(call);
      return;
    }
    this.#placed[call.number] = 1;
    this.#count++;
    for (const event of [call, call.end!]) {
      (event.previous ?? this.#head).next = event.next;
      if (event.next !== undefined) event.next.previous = event.previous;
    }
  }

  /** Must be called in the reverse order of `lift`, because each element keeps its former neighbors. */
  unlift(call: CallEvent<I, O>): void {
    if (call.operation.returned === undefined) {
      this.open ^= bitOf(call);
      return;
    }
    this.#placed[call.number] = 0;
    this.#count--;
    for (const event of [call.end!, call]) {
      (event.previous ?? this.#head).next = event;
      if (event.next !== undefined) event.next.previous = event;
    }
  }
}

function bitOf({ number }: { readonly number: number }): bigint {
  return 1n << BigInt(number);
}

/** A visited state, and the sets of ordered operations without a response with which it was reached. */
interface VisitedState<S> {
  readonly state: S;
  readonly open: bigint[];
}

/** The visited states. A state is skipped if it was already reached with a subset of the unanswered operations. */
class VisitedStates<S> {
  readonly #states = new Map<string, VisitedState<S>[]>();
  #count = 0;

  isNew(key: string, open: bigint, state: S): boolean {
    let all = this.#states.get(key);
    if (all === undefined) {
      all = [];
      this.#states.set(key, all);
    }
    let found = all.find((one) => equalPlain(one.state, state));
    if (found === undefined) {
      found = { state, open: [] };
      all.push(found);
    }
    if (found.open.some((less) => (less & open) === less)) return false;
    if (++this.#count > STEPS_MAX) throw new Error(`undecided after ${STEPS_MAX} steps: check a shorter history`);
    found.open.push(open);
    return true;
  }
}
