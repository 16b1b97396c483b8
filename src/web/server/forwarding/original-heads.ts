// Forwarding changes the URL of a request and some of its headers. Two added headers let the receiver show the original
// ones to the program, whose login may choose a cookie or check a signature by them.
//
// Invariants:
// - Any client can send the added headers. Without a signature, they only turn `http:` into `https:`, which is a claim
//   about how the client has sent its own login. A proxy may guard hosts and paths, so those need the signature.
// - Only `head` changes. Routing and the check of origins use the request as it has arrived.
// - A receiver that has another secret still serves the request.

import { isSameSignature } from '../../protocol/signature.js';
import type { Incoming, RequestHead } from '../http/exchange.js';
import { signerOfSecret } from '../secret.js';

const SCHEME = 'memoir-original-scheme';

/** A signature, a space, and an `Original` as percent-encoded JSON. */
const HEAD = 'memoir-original-head';

/** The headers that say where a request goes and comes from. Forwarding may replace them. */
export const ADDRESSING_HEADERS = /^(host|origin|sec-fetch-.*)$/;

interface Original {
  /** The original URL without its query string, which is forwarded unchanged. */
  readonly url: string;
  readonly headers: readonly [name: string, value: string][];
}

export class OriginalHeads {
  readonly #sign: ((text: string) => string) | undefined;

  /** @throws `DefinitionInvalid` */
  constructor(secret: unknown) {
    const sign = secret === undefined ? undefined : signerOfSecret(secret);
    this.#sign = sign && ((text) => sign(`original head\n${text}`));
  }

  /** The headers to add to a request that is forwarded. */
  headersFor({ url, headers }: RequestHead): Readonly<Record<string, string>> {
    const added: Record<string, string> = url.startsWith('https:') ? { [SCHEME]: 'https' } : {};
    if (this.#sign === undefined) return added;
    const original: Original = {
      url: withoutQuery(url),
      headers: [...headers].filter(([name]) => ADDRESSING_HEADERS.test(name)),
    };
    const text = encodeURIComponent(JSON.stringify(original));
    return { ...added, [HEAD]: `${this.#sign(text)} ${text}` };
  }

  /** Gives a forwarded request its original head, without the added headers. Returns any other request as it is. */
  restore(incoming: Incoming): Incoming {
    if (incoming.header(SCHEME) === undefined && incoming.header(HEAD) === undefined) return incoming;
    let head: RequestHead;
    try {
      head = this.#headOf(incoming.head);
    } catch {
      // node:http can accept hosts and headers that `Request` and `Headers` refuse.
      return incoming;
    }
    return {
      head,
      source: incoming.source,
      target: incoming.target,
      header: (name) => incoming.header(name),
      readBody: (take) => incoming.readBody(take),
      onDisconnect: (listener) => incoming.onDisconnect(listener),
    };
  }

  #headOf(received: RequestHead): RequestHead {
    const { url } = received;
    const headers = [...received.headers].filter(([name]) => name !== SCHEME && name !== HEAD);
    const original = this.#verify(received.headers.get(HEAD) ?? '');
    if (original === undefined) {
      const isSecure = received.headers.get(SCHEME) === 'https';
      return headLike(received, isSecure ? url.replace(/^http:/, 'https:') : url, headers);
    }
    const query = url.slice(withoutQuery(url).length);
    const others = headers.filter(([name]) => !ADDRESSING_HEADERS.test(name));
    return headLike(received, original.url + query, [...others, ...original.headers]);
  }

  #verify(value: string): Original | undefined {
    const [signature = '', text = ''] = value.split(' ');
    if (this.#sign === undefined || !isSameSignature(signature, this.#sign(text))) return undefined;
    return JSON.parse(decodeURIComponent(text)) as Original;
  }
}

function withoutQuery(url: string): string {
  return url.split('?', 1)[0]!;
}

/** Builds a request head. It is a real `Request` if the received one is, since programs pass it to login libraries. */
function headLike(received: RequestHead, url: string, entries: [string, string][]): RequestHead {
  const init = { method: received.method, headers: new Headers(entries) };
  return received instanceof Request ? new Request(url, { ...init, signal: received.signal }) : { ...init, url };
}
