import { onAbort } from '../../platform/abort.js';

/** The result of a promise, or an error as soon as a signal aborts. */
export async function unlessAborted<A>(work: Promise<A>, signal: AbortSignal, error: () => Error): Promise<A> {
  let stopListening: (() => void) | undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stopListening = onAbort(signal, () => reject(error()));
  });
  return Promise.race([work, aborted]).finally(stopListening);
}
