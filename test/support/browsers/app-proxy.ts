import { request as send, type IncomingMessage, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';

import { expect, onTestFinished } from 'vitest';

import { listen } from '../network/listen.js';
import { MISSING_IN_WEBKIT } from './current-features.js';

/** Runs before the script of the page. WebDriver has no command that returns the errors of a page. */
const REPORTER = `{
  const report = (...what) => navigator.sendBeacon('/problem', what.join(' '));
  addEventListener('error', ({ message }) => report(message));
  addEventListener('unhandledrejection', ({ reason }) => report(reason));
  console.error = report;
}
`;

async function* prepareScript(script: AsyncIterable<Buffer>): AsyncGenerator<string> {
  yield REPORTER + MISSING_IN_WEBKIT + (await text(script));
}

/**
 * An HTTP/1.1 proxy for an application, until the end of the test, which fails if a page throws or logs an error.
 * Offline, it still serves the page, as a service worker would.
 */
export class AppProxy {
  url = '';
  /** Errors that do not fail the test. */
  tolerated: RegExp | undefined;
  readonly #target: string;
  readonly #problems: string[] = [];
  readonly #apiResponses = new Set<ServerResponse>();
  #isOnline = true;

  private constructor(target: string) {
    this.#target = target;
  }

  /** @param target the origin of a server that has its script at `/page.js`, and memoir under `/api` */
  static async start(target: string): Promise<AppProxy> {
    const proxy = new AppProxy(target);
    proxy.url = await listen((request, response) => proxy.#answer(request, response));
    onTestFinished(() => expect(proxy.#problems.filter((problem) => !proxy.tolerated?.test(problem))).toEqual([]));
    return proxy;
  }

  goOffline(): void {
    this.#isOnline = false;
    for (const response of this.#apiResponses) response.destroy();
  }

  goOnline(): void {
    this.#isOnline = true;
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    if (request.url === '/problem') {
      void text(request)
        .catch(String)
        .then((problem) => this.#problems.push(problem))
        .finally(() => response.end());
      return;
    }
    if (request.url!.startsWith('/api/')) {
      if (!this.#isOnline) return void response.destroy();
      this.#apiResponses.add(response);
      response.on('close', () => this.#apiResponses.delete(response));
    }
    this.#forward(request, response);
  }

  #forward(request: IncomingMessage, response: ServerResponse): void {
    const { url, method, headers } = request;
    const forwarded = send(`${this.#target}${url!}`, { method, headers, agent: false }, (answer) => {
      const { 'content-length': _length, connection: _connection, ...others } = answer.headers;
      response.writeHead(answer.statusCode!, others);
      if (url === '/page.js') pipeline(answer, prepareScript, response, () => {});
      else pipeline(answer, response, () => {});
    });
    request.pipe(forwarded).on('error', () => response.destroy());
    response.on('close', () => forwarded.destroy());
  }
}
