// What `runServer` and the supervisor do alike, since either of them can own the public port.
import type { IncomingMessage } from 'node:http';

/** How long a connection may be idle. A load balancer must close it first, and many do so after a minute. */
export const IDLE_MS_MAX = 120_000;

/** The target of a request, without its query string. */
export function pathOf({ url }: IncomingMessage): string {
  return url!.split('?', 1)[0]!;
}
