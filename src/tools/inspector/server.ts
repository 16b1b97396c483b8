import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';

import { MemoirError } from '../../core/facade.js';
import { requestsWithToken } from './admission.js';
import type { InspectorHandler } from './inspector.js';

/** Options of `serveInspector`. */
export interface InspectorServerOptions {
  /** The port on 127.0.0.1. Default: any free one. Each worker of `node:cluster` needs its own. */
  readonly port?: number;
}

/** An inspector that is being served. */
export interface InspectorServer extends AsyncDisposable {
  /** The address to open. It contains a token that grants access to the page. */
  readonly url: string;
  close(): Promise<void>;
}

/** The names by which a browser reaches this machine. Any other is a domain that was pointed here (DNS rebinding). */
const HOSTS = /^(127\.0\.0\.1|localhost)(:\d+)?$/i;

/**
 * Starts an HTTP server for an inspector on 127.0.0.1. Access requires the token in the returned URL.
 *
 * @param handler the result of `inspector`
 * @param options the port; see {@link InspectorServerOptions}
 * @returns the URL to open, and `close`
 * @throws (rejects) `OptionInvalid`; the error of the system if the port is in use
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { inspector, serveInspector } from 'memoir/inspector';
 *
 * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tasks } });
 * await using page = await serveInspector(inspector(store));
 * console.log(page.url.startsWith('http://127.0.0.1:')); // true
 * ```
 */
export async function serveInspector(
  handler: InspectorHandler,
  options: InspectorServerOptions = {},
): Promise<InspectorServer> {
  const { port: wanted = 0 } = options;
  if (!Number.isInteger(wanted) || wanted < 0 || wanted > 65_535)
    throw new MemoirError('OptionInvalid', `port must be a whole number from 0 to 65535, got ${wanted}`);
  const token = randomBytes(24).toString('base64url');
  // The cookie's name will include the port, since cookies are shared by all ports of a host.
  let cookie = '';
  const server = createServer((request, response) => {
    const refuse = (status: number, message: string): void => {
      response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' });
      response.end(`${message}\n`);
    };
    if (!HOSTS.test(request.headers.host ?? ''))
      return refuse(421, 'The inspector answers only to 127.0.0.1 and localhost.');
    if (isEqual(tokenInUrl(request), token))
      response.setHeader('set-cookie', `${cookie}=${token}; HttpOnly; SameSite=Strict; Path=/`);
    else if (!isEqual(cookieOf(request, cookie), token))
      return refuse(401, 'Open the whole URL that the program has printed: it contains a token.');
    requestsWithToken.add(request);
    handler(request, response);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    // Without `exclusive`, `node:cluster` workers would share one port, though each has its own store and token.
    server.listen({ port: wanted, host: '127.0.0.1', exclusive: true }, resolve);
  });
  const { port } = server.address() as AddressInfo;
  cookie = `memoir-inspector-${port}`;
  const close = async (): Promise<void> => {
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  };
  return { url: `http://127.0.0.1:${port}/?token=${token}`, close, [Symbol.asyncDispose]: close };
}

function tokenInUrl({ url = '' }: IncomingMessage): string {
  return new URLSearchParams(url.slice(url.indexOf('?') + 1)).get('token') ?? '';
}

function cookieOf({ headers }: IncomingMessage, name: string): string {
  const pairs = (headers.cookie ?? '').split('; ').map((pair) => pair.split('='));
  return pairs.find(([found]) => found === name)?.[1] ?? '';
}

/** Compares in constant time, so that a token cannot be guessed by timing. */
function isEqual(given: string, token: string): boolean {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(given), hash(token));
}
