/** The part of `AbortSignal` that memoir uses. Pass any `AbortSignal`. */
export interface Abort {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener?(type: 'abort', listener: () => void): void;
}

/**
 * The callbacks of each signal, behind one listener. An `EventTarget` compares a new listener with all it has
 * (https://dom.spec.whatwg.org/#add-an-event-listener), which takes long if many calls share a signal.
 */
const listeners = new WeakMap<Abort, { readonly acts: Set<() => void>; readonly listener: () => void }>();

/** Calls `act` when a signal aborts, but not if it already has. Returns a function that stops listening. */
export function onAbort(signal: Abort | undefined, act: () => void): () => void {
  if (signal === undefined) return () => undefined;
  const { acts, listener } = listeners.get(signal) ?? listenTo(signal);
  acts.add(act);
  return () => {
    if (!acts.delete(act) || acts.size > 0) return;
    listeners.delete(signal);
    signal.removeEventListener?.('abort', listener);
  };
}

function listenTo(signal: Abort): { readonly acts: Set<() => void>; readonly listener: () => void } {
  const acts = new Set<() => void>();
  const listener = (): void => {
    for (const act of acts) act();
  };
  listeners.set(signal, { acts, listener });
  signal.addEventListener('abort', listener);
  return { acts, listener };
}

/** A lightweight `AbortController` and signal. It creates no `DOMException`, whose stack takes about 20 µs. */
export class Cancellation implements Abort {
  aborted = false;
  readonly #listeners = new Set<() => void>();

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener);
  }

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const listener of this.#listeners) listener();
  }
}

/** The result of a promise, or an error as soon as a signal aborts. */
export async function unlessAborted<A>(work: Promise<A>, signal: Abort | undefined, error: () => Error): Promise<A> {
  let stopListening: (() => void) | undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stopListening = onAbort(signal, () => reject(error()));
  });
  return Promise.race([work, aborted]).finally(stopListening);
}
