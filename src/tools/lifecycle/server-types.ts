import type { IncomingMessage, ServerResponse } from 'node:http';

import type { StandbyOptions, StoreStats } from '../../store/facade.js';
import type { ControlledStore } from '../control/control-socket.js';

/** What `runServer` needs of the result of `claimedLog`. */
export interface ServerBackup {
  status(): { readonly state: string; readonly ageMs: number };
  origin(): 'empty' | 'folder' | 'handover' | 'restore' | undefined;
}

/** Options of `runServer`. */
export interface RunServerOptions<L extends ServerBackup = never> {
  /** The folder of the log, for the control socket and for trial writes. Omit it for a database. Default: none. */
  readonly dir?: string | undefined;
  /** The address to listen on. Under the supervisor, it has no effect. Default: `127.0.0.1`. */
  readonly host?: string | undefined;
  /** The port to listen on. Under the supervisor, it has no effect. Default: 3000. */
  readonly port?: number | undefined;
  /** Returns a `claimedLog` that has the given options among its own, or undefined for no backup. Default: none. */
  readonly backup?: (options: { readonly signal: AbortSignal; readonly onEnd: () => void }) => Promise<L | undefined>;
  /**
   * Opens the store and its handler. If it fails after `openStore`, it should close the store.
   *
   * Start subscriptions here.
   */
  readonly open: (context: ServerContext<L>) => Promise<ServerApp>;
  /** Receives the errors of routes, of starting and of stopping. Default: `console.error`. */
  readonly onError?: (error: unknown) => void;
}

/** What `runServer` passes to `open`. */
export interface ServerContext<L = never> {
  /** The result of the option `backup`. */
  readonly log: L | undefined;
  /** Pass it to `openStore`. It is false without a supervisor. */
  readonly standby: StandbyOptions | false;
  /** Aborted when the server stops taking requests. End your own streams and timers then. */
  readonly signal: AbortSignal;
}

/**
 * Your own routes, such as an Express application. Call `next` for other paths. A stopping server waits up to five
 * seconds for the answer and for the returned promise. An error is answered with 500, unless it is passed to `next`
 * and has a `status` of 4xx.
 *
 * In a deploy, the supervisor repeats a request that the handler refuses, so code before `next` can run twice. It
 * repeats your own 503 only for GET and HEAD, or if that has the header `memoir-refused: 1`.
 */
export type ServerRoutes = (
  request: IncomingMessage,
  response: ServerResponse,
  next: (error?: unknown) => void,
) => unknown;

/** What `open` returns to `runServer`. */
export interface ServerApp {
  /** The result of `openStore`. */
  readonly store: ControlledStore & {
    stats(): StoreStats;
    close(options: { readonly handover: boolean }): Promise<void>;
  };
  /** The result of `serve`. */
  readonly handler: { (request: Request): Promise<Response>; drain(): void; close(): void };
  /** They get each request before the handler, except for the health checks. */
  readonly routes?: ServerRoutes | undefined;
  /** Runs after the store has closed, for example to flush an error tracker. The exit waits up to five seconds. */
  readonly onClose?: (() => unknown) | undefined;
}
