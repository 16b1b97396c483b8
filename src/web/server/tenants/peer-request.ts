// A request as it is passed on. It keeps its host, path and credentials, so the receiver can run `authenticate` and
// `storeOf` itself. The two added headers grant nothing: one prevents further forwarding, the other can only refuse.

import type { Forwarding } from '../../../tenants/catalog.js';
import { HOPS } from '../forwarding/forwarded-answer.js';
import type { OriginalHeads } from '../forwarding/original-heads.js';
import type { Incoming } from '../http/exchange.js';
import { badRequest } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { StorePrefix } from './store-prefix.js';

/** The store that the sender has found, percent-encoded. */
export const FORWARDED_STORE = 'memoir-forwarded-store';

/** Headers of one connection (RFC 9110, section 7.6.1), and of the transfer of bodies. */
const NOT_FORWARDED =
  /^(connection|keep-alive|proxy-.*|te|trailer|upgrade|expect|content-length|(accept|content|transfer)-encoding)$/;

export interface PeerRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string | undefined;
}

export function answerHeaders(incoming: Incoming): Readonly<Record<string, string>> | undefined {
  return incoming.header(HOPS) === undefined ? undefined : { [HOPS]: '0' };
}

export function forwardingOf(incoming: Incoming): Forwarding {
  const hops = incoming.header(HOPS);
  if (hops === undefined) return 'anywhere';
  return hops === '1' ? 'owner' : 'never';
}

/** @throws (rejects) `ProblemError` */
export async function peerRequest(
  context: RequestContext,
  address: URL,
  prefix: StorePrefix,
  originalHeads: OriginalHeads,
): Promise<PeerRequest> {
  const { incoming, received, storeName } = context;
  const [, authority, wholePath] = /^\w+:\/\/([^/]*)(.*)$/s.exec(incoming.head.url) ?? [];
  const host = incoming.header('host') ?? authority ?? '';
  // Validate the host: the URL is built from it, so it could otherwise inject a path.
  if (wholePath === undefined || !/^[^/\\?#\s]+$/.test(host)) throw badRequest('the request', 'has an invalid host');
  // Keep the headers that Connection lists: a client could otherwise strip those that a proxy has added.
  const headers = Object.fromEntries([...incoming.head.headers].filter(([name]) => !NOT_FORWARDED.test(name)));
  Object.assign(headers, originalHeads.headersFor(incoming.head));
  headers['host'] = host;
  headers[HOPS] = incoming.header(HOPS) === undefined ? '1' : '2';
  headers[FORWARDED_STORE] = encodeURIComponent(storeName!);
  const path = address.pathname === '/' ? wholePath : prefix.mountOf(address.pathname) + incoming.target;
  // For HEAD, this process drops the body of the answer.
  if (received === undefined) return { method: 'GET', path, headers, body: undefined };
  // Parse an encoded body here, which refuses it as the owner would, unless a framework has decompressed it.
  if (incoming.header('content-encoding') !== undefined) await context.json();
  if (!('parsed' in received.content)) return { method: 'POST', path, headers, body: received.content };
  return { method: 'POST', path, headers, body: JSON.stringify(await context.json()) };
}
