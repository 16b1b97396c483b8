// Passes HTTP messages on with the bytes that they arrived with, apart from the headers that describe one connection.
// Node parses each byte of a head as one character, so heads must be written as Latin-1.
import { ClientRequest, type IncomingMessage, type InformationEvent, type ServerResponse } from 'node:http';

type Field = [name: string, value: string];

/** See RFC 9110, section 7.6.1. */
const HOP_BY_HOP = ['connection', 'keep-alive', 'proxy-connection', 'te', 'upgrade'];
/** Node refuses to send `Trailer` in a message that has no chunks. */
const ONLY_WITH_CHUNKS = ['trailer', 'transfer-encoding'];

/**
 * A request that has a length or chunks only if its headers say so. For POST, PUT and most other methods, Node would
 * add `Transfer-Encoding`, by which frameworks decide that there is a body. Its constructor sets the property below
 * and then writes the head: see `ClientRequest` in Node's lib/_http_client.js.
 */
export class ForwardedRequest extends ClientRequest {
  static {
    Object.defineProperty(this.prototype, 'useChunkedEncodingByDefault', { get: () => false, set() {} });
  }
}

/** The headers of a request for the release, in the form of `rawHeaders`. */
export function requestHeaders(request: IncomingMessage): string[] {
  // The supervisor has already answered `Expect`, in order to get the body.
  const headers = headersWithout(request, ['expect', ...(isChunked(request) ? [] : ONLY_WITH_CHUNKS)]);
  // The release gets HTTP/1.1, which requires the header. Some load balancers check health with HTTP/1.0.
  return request.headers.host === undefined ? [...headers, 'Host', 'localhost'] : headers;
}

export function sendBody(request: IncomingMessage, body: Buffer, outgoing: ClientRequest): void {
  outgoing.addTrailers(fieldsOf(request.rawTrailers));
  outgoing.end(body);
}

/** Passes on an answer with a status of 1xx. */
export function relayInterim(interim: InformationEvent, response: ServerResponse): void {
  if (response.req.httpVersion === '1.0') return; // see RFC 9110, section 15.2
  response.writeInformation(interim.statusCode, interim.rawHeaders);
}

/**
 * Sends the answer at the client's pace. When the release stops, this process buffers the rest.
 * The default encoding of the client's socket must be Latin-1, because `flushHeaders` uses it.
 */
export function relay(answer: IncomingMessage, response: ServerResponse, stopping: AbortSignal): void {
  const hasChunks = isChunked(answer) && response.req.httpVersion !== '1.0';
  try {
    response.writeHead(
      answer.statusCode!,
      answer.statusMessage,
      headersWithout(answer, hasChunks ? [] : ONLY_WITH_CHUNKS),
    );
  } catch (error) {
    // The response keeps a part of the refused head, so it cannot send another.
    console.error('Cannot pass on an answer that is not valid HTTP:', error);
    answer.destroy();
    return void response.destroy();
  }
  response.flushHeaders();
  const resume = () => answer.resume();
  stopping.addEventListener('abort', resume);
  response.on('drain', resume);
  answer.on('close', () => stopping.removeEventListener('abort', resume));
  answer.on('data', (chunk: Buffer) => response.write(chunk) || stopping.aborted || answer.pause());
  answer.on('error', () => response.destroy());
  answer.on('end', () => {
    try {
      response.addTrailers(fieldsOf(answer.rawTrailers));
      response.end();
    } catch {
      response.destroy();
    }
  });
}

function isChunked({ headers }: IncomingMessage): boolean {
  return /\bchunked\b/i.test(headers['transfer-encoding'] ?? '');
}

function headersWithout({ rawHeaders }: IncomingMessage, omitted: readonly string[]): string[] {
  return fieldsOf(rawHeaders).flatMap(([name, value]) => {
    const key = name.toLowerCase();
    if (HOP_BY_HOP.includes(key) || omitted.includes(key)) return [];
    // After Content-Length, Node turns this value into bytes, and reads those as UTF-8: see `processHeader` in its
    // lib/_http_outgoing.js. A buffer of UTF-8 gives the same text with and without that step.
    return [name, key === 'content-disposition' ? (Buffer.from(value) as unknown as string) : value];
  });
}

function fieldsOf(raw: readonly string[]): Field[] {
  return Array.from({ length: raw.length / 2 }, (_, index) => [raw[2 * index]!, raw[2 * index + 1]!]);
}
