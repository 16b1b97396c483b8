import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { settlesWithin } from '../../core/facade.js';
import { REFUSED_HEADER } from '../../web/protocol/refused-header.js';
import { nodeHandler, type NodeHandler } from '../../web/server/node/node-handler.js';
import { onExpressPromise } from './express-promises.js';
import { healthChecks } from './health.js';
import { IDLE_MS_MAX, pathOf } from './public-http.js';
import type { ServerApp, ServerBackup } from './server-types.js';
import { DRAIN_MS_MAX, isSupervised } from './supervisor-channel.js';

/** The HTTP server of `runServer`. It tracks the running requests, so that a stop can wait for them. */
export class DrainingServer {
  readonly #app: ServerApp;
  readonly #api: NodeHandler;
  readonly #checks: ReturnType<typeof healthChecks>;
  readonly #onError: (error: unknown) => void;
  readonly #server: Server;
  readonly #routes = new Set<Promise<unknown>>();
  readonly #requests = new WeakSet<IncomingMessage>();
  readonly #responses = new Set<ServerResponse>();
  /** By the monotonic clock. Undefined until `drain`. */
  #deadline: number | undefined;

  constructor(app: ServerApp, backup: ServerBackup | undefined, onError: (error: unknown) => void) {
    this.#app = app;
    this.#api = nodeHandler(app.handler);
    this.#checks = healthChecks(app, backup);
    this.#onError = onError;
    this.#server = createServer((request, response) => this.#accept(request, response));
    onExpressPromise((request, settled) => this.#requests.has(request) && this.#track(settled));
    // Closing an idle connection could reset the supervisor's next request.
    this.#server.keepAliveTimeout = isSupervised() ? 0 : IDLE_MS_MAX;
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

  /** Waits for the routes that may need the store. One with callbacks has no promise, so its answer counts, too. */
  async finishRoutes(): Promise<void> {
    const awaited = [...this.#responses].filter((response) => !isSupervised() || !isReadOnlyStream(response));
    await this.#waitFor([...this.#routes, ...awaited.map((response) => once(response, 'close'))]);
    // Middleware may have started further handlers meanwhile.
    while (this.#routes.size > 0 && performance.now() < this.#deadline!) await this.#waitFor([...this.#routes]);
  }

  /** Waits until the rest of each answer has left the process. */
  async finishResponses(): Promise<void> {
    await this.#waitFor([...this.#responses].map((response) => once(response, 'close')));
  }

  async #waitFor(work: readonly Promise<unknown>[]): Promise<void> {
    await settlesWithin(Math.max(0, this.#deadline! - performance.now()), Promise.allSettled(work));
  }

  #accept(request: IncomingMessage, response: ServerResponse): void {
    if (this.#deadline !== undefined)
      return void response.writeHead(503, { 'retry-after': '1', [REFUSED_HEADER]: '1' }).end();
    this.#responses.add(response);
    response.on('close', () => this.#responses.delete(response));
    this.#requests.add(request);
    this.#track(this.#route(request, response).catch((error: unknown) => this.#fail(response, error)));
  }

  #track(work: Promise<void>): void {
    const route: Promise<unknown> = work.finally(() => this.#routes.delete(route));
    this.#routes.add(route);
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const check = this.#checks.get(pathOf(request));
    const next = (error?: unknown): void =>
      error ? this.#fail(response, error, statusOf(error)) : this.#api(request, response);
    if (check !== undefined) response.writeHead((await check()) ? 200 : 503).end();
    else if (this.#app.routes === undefined) next();
    else await this.#app.routes(request, response, next);
  }

  #fail(response: ServerResponse, error: unknown, status = 500): void {
    if (!response.headersSent) response.writeHead(status, { 'content-length': 0 }).end();
    else if (!response.writableEnded) response.destroy();
    this.#onError(error);
  }
}

/** Such an answer may never end, and its client can repeat the request, so a handover does not wait for it. */
function isReadOnlyStream({ headersSent, req }: ServerResponse): boolean {
  return headersSent && req.method === 'GET';
}

/**
 * Middleware refuses a request by passing `next` an error with `status` or `statusCode`, as Express's finalhandler
 * expects. Only 4xx is kept: any other status means a fault of the server.
 */
function statusOf(error: { readonly status?: unknown; readonly statusCode?: unknown }): number {
  const status = error.status ?? error.statusCode;
  return typeof status === 'number' && status >= 400 && status < 500 ? status : 500;
}
