import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { settlesWithin } from '../../core/facade.js';
import { nodeHandler, type NodeHandler } from '../../web/server/node/node-handler.js';
import { healthChecks } from './health.js';
import type { ServerApp, ServerBackup } from './server-types.js';
import { isSupervised } from './supervisor-channel.js';

/** How long running requests may delay a stop, counted from `drain`. */
export const DRAIN_MS_MAX = 5000;

/** The HTTP server of `runServer`. It tracks the running requests, so that a stop can wait for them. */
export class DrainingServer {
  readonly #app: ServerApp;
  readonly #api: NodeHandler;
  readonly #checks: ReturnType<typeof healthChecks>;
  readonly #onError: (error: unknown) => void;
  readonly #server: Server;
  readonly #routes = new Set<Promise<unknown>>();
  readonly #responses = new Set<ServerResponse>();
  /** By the monotonic clock. Undefined until `drain`. */
  #deadline: number | undefined;

  constructor(app: ServerApp, backup: ServerBackup | undefined, onError: (error: unknown) => void) {
    this.#app = app;
    this.#api = nodeHandler(app.handler);
    this.#checks = healthChecks(app, backup);
    this.#onError = onError;
    this.#server = createServer((request, response) => this.#accept(request, response));
    // Closing an idle connection could reset the supervisor's next request.
    if (isSupervised()) this.#server.keepAliveTimeout = 0;
  }

  /** Returns the port. */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen(port, host), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  /** Ends memoir's streams, and answers further requests with 503, which a supervisor sends to the next release. */
  drain(): void {
    this.#deadline ??= performance.now() + DRAIN_MS_MAX;
    this.#app.handler.drain();
    if (!isSupervised()) this.#server.close();
  }

  /** Waits for the routes that may need the store. In a handover, an open stream alone does not count. */
  async finishRoutes(): Promise<void> {
    const awaited = [...this.#responses].filter(({ headersSent }) => !headersSent || !isSupervised());
    await this.#waitFor([...this.#routes, ...awaited.map((response) => once(response, 'close'))]);
  }

  /** Waits until the rest of each answer has left the process. */
  async finishResponses(): Promise<void> {
    await this.#waitFor([...this.#responses].map((response) => once(response, 'close')));
  }

  async #waitFor(work: readonly Promise<unknown>[]): Promise<void> {
    await settlesWithin(Math.max(0, this.#deadline! - performance.now()), Promise.allSettled(work));
  }

  #accept(request: IncomingMessage, response: ServerResponse): void {
    if (this.#deadline !== undefined) return void response.writeHead(503, { 'retry-after': '1' }).end();
    this.#responses.add(response);
    response.on('close', () => this.#responses.delete(response));
    const route: Promise<unknown> = this.#route(request, response)
      .catch((error: unknown) => this.#fail(response, error))
      .then(() => this.#routes.delete(route));
    this.#routes.add(route);
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const check = this.#checks.get(request.url!);
    const next = (error?: unknown): void => (error ? this.#fail(response, error) : this.#api(request, response));
    if (check !== undefined) response.writeHead((await check()) ? 200 : 503).end();
    else if (this.#app.routes === undefined) next();
    else await this.#app.routes(request, response, next);
  }

  #fail(response: ServerResponse, error: unknown): void {
    if (!response.headersSent) response.writeHead(500, { 'content-length': 0 }).end();
    else if (!response.writableEnded) response.destroy();
    this.#onError(error);
  }
}
