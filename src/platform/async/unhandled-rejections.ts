// Observes unhandled rejections, without changing whether they end the process.

type Listener = (error: unknown) => void;

interface Host {
  readonly process?: {
    on?(event: string, listener: Listener): unknown;
    off?(event: string, listener: Listener): unknown;
    listenerCount?(event: string): number;
  };
}

const listeners = new Set<Listener>();

/**
 * Calls a listener in the async context of each promise that Node reports as unhandled, and of each uncaught exception.
 * Does nothing in a browser. Returns a function that removes the listener.
 */
export function onUnhandledRejection(listener: Listener): () => void {
  const { process } = globalThis as Host;
  if (listeners.size === 0) {
    // A first listener for `unhandledRejection` would keep the process alive. Without one, Node throws the error.
    if (process?.listenerCount?.('unhandledRejection')) process.on?.('unhandledRejection', notify);
    process?.on?.('uncaughtExceptionMonitor', notify);
  }
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    process?.off?.('unhandledRejection', notify);
    process?.off?.('uncaughtExceptionMonitor', notify);
  };
}

function notify(error: unknown): void {
  for (const listener of listeners) listener(error);
}
