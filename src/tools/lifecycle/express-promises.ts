// An Express application does not return the promises of its handlers, but a stop must wait for them: a webhook can
// answer first, and then run a command. Its package `router` reports them since 2.3: see "Diagnostics" in its README.
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';

const CHANNEL = 'tracing:express.router.request';

/** One call of a handler or middleware. All its events have the same object. */
interface Invocation {
  readonly req: IncomingMessage;
}

/** Reports each promise that an Express handler returns, for the life of the process. `settled` never rejects. */
export function onExpressPromise(listener: (request: IncomingMessage, settled: Promise<void>) => void): void {
  const resolvers = new WeakMap<Invocation, () => void>();
  subscribe(`${CHANNEL}:end`, (message) => {
    const invocation = message as Invocation;
    const hasFinished = 'result' in invocation || 'error' in invocation;
    if (!hasFinished) listener(invocation.req, new Promise((resolve) => resolvers.set(invocation, resolve)));
  });
  subscribe(`${CHANNEL}:asyncEnd`, (message) => resolvers.get(message as Invocation)?.());
}
