import type { Steps } from '../../../core/facade.js';
import type { Limits } from '../limits.js';
import type { Incoming } from './exchange.js';
import { badRequest, limitExceeded, ProblemError } from './problems.js';
import { receiveBody, SMALL_BYTES, type BodyContext, type ReceivedBody } from './request-body.js';

/** The memory that V8 takes for an empty object, and for a member with a number or the header of a string, in bytes. */
const OBJECT_BYTES = 56;
const MEMBER_BYTES = 24;

const decoder = new TextDecoder('utf-8', { fatal: true });

/** Reads the body of a request as JSON, within the limits. A large one counts as memory until the request ends. */
export async function readJson(context: BodyContext): Promise<unknown> {
  const { incoming, limits } = context;
  // Require the JSON content type against CSRF: a cross-site page cannot send it without a preflight request.
  if (!/^application\/json\s*(;|$)/i.test(incoming.header('content-type') ?? ''))
    throw unsupported('the body must be JSON: send the header Content-Type: application/json');
  if (Number(incoming.header('content-length')) > limits.bodyBytes) throw limitExceeded(limits, 'bodyBytes');
  const body = context.received ?? (await receiveBody(context));
  const json = isSmall(body, incoming) ? readSmall(body, context) : await context.run(readLarge(body, context));
  context.check();
  return json;
}

/** True if a body is known to be small. One that the host has parsed must be uncompressed, with a Content-Length. */
function isSmall({ content }: ReceivedBody, incoming: Incoming): boolean {
  if (!('parsed' in content)) return content.length <= SMALL_BYTES;
  return Number(incoming.header('content-length')) <= SMALL_BYTES && !isCompressed(incoming);
}

function readSmall({ content }: ReceivedBody, { incoming, limits }: BodyContext): unknown {
  const json = 'parsed' in content ? content.parsed : parse(content, incoming);
  measure(json, limits);
  return json;
}

function* readLarge({ content, charge }: ReceivedBody, context: BodyContext): Steps<unknown> {
  const { incoming, limits } = context;
  const json = 'parsed' in content ? content.parsed : parse(content, incoming);
  yield;
  const structureBytes = measure(json, limits);
  const { length } = 'parsed' in content ? new TextEncoder().encode(JSON.stringify(json)) : content;
  if (length > limits.bodyBytes) throw limitExceeded(limits, 'bodyBytes');
  (charge ?? context.charge()).resize(length + structureBytes);
  return json;
}

function parse(bytes: Uint8Array, incoming: Incoming): unknown {
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch (error) {
    if (isCompressed(incoming)) throw unsupported('the body must not be compressed');
    throw badRequest('', `is not JSON in UTF-8: ${(error as Error).message}`);
  }
}

function isCompressed(incoming: Incoming): boolean {
  return (incoming.header('content-encoding') ?? 'identity') !== 'identity';
}

function unsupported(detail: string): ProblemError {
  return new ProblemError(415, { code: 'FormatUnknown', reason: 'MediaTypeUnsupported', detail });
}

/** Estimates the bytes that parsed JSON takes besides its text. @throws `ProblemError` if it is nested too deeply */
function measure(json: unknown, limits: Limits): number {
  let bytes = 0;
  let level = isObject(json) ? [json] : [];
  for (let depth = 1; level.length > 0; depth++) {
    if (depth > limits.bodyDepth) throw limitExceeded(limits, 'bodyDepth');
    const next: object[] = [];
    for (const one of level) {
      const members: readonly unknown[] = Array.isArray(one) ? one : Object.values(one);
      bytes += OBJECT_BYTES + MEMBER_BYTES * members.length;
      for (const member of members) if (isObject(member)) next.push(member);
    }
    level = next;
  }
  return bytes;
}

function isObject(json: unknown): json is object {
  return typeof json === 'object' && json !== null;
}

/** Checks that a part of a body is an object with no other properties than these. */
export function fieldsOf<N extends string>(json: unknown, path: string, names: readonly N[]): { [K in N]?: unknown } {
  if (!isObject(json) || Array.isArray(json)) throw badRequest(path, 'must be an object');
  for (const name of Object.keys(json))
    if (!names.includes(name as N)) throw badRequest(pathOf(path, name), `is unknown: use ${names.join(', ')}`);
  return json;
}

export function pathOf(parent: string, name: string): string {
  return parent === '' ? name : `${parent}.${name}`;
}
