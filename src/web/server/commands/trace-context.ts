// Reads the trace of a request as W3C Trace Context defines it: https://www.w3.org/TR/trace-context/. An invalid value
// is ignored, and never fails a request.
import type { TraceContext } from '../../../commands/sessions/caller.js';
import type { Incoming } from '../http/exchange.js';
import { invalidOption } from '../limits.js';
import type { AnyServeOptions } from '../options.js';

/** Version, trace id, parent id, flags, and the start of further fields (section 3.2). */
const TRACEPARENT = /^([\da-f]{2})-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})(-|$)/;
const ZEROS = /^0+$/;

/** A key, and a value of printable ASCII without `,` and `=` (section 3.3). */
const MEMBER = /^[a-z\d][a-z\d_*/@-]{0,255}=[ -+\--<>-~]{1,256}$/;
const MEMBERS_MAX = 32;

/**
 * The maximum length of `tracestate` stored per batch. It is the length that the standard asks vendors to propagate.
 */
const TRACESTATE_MAX = 512;

/** The trace that the commands of a request record, by the option `trace`. */
export function traceOf(
  incoming: Incoming,
  option: AnyServeOptions['trace'],
  onError: (error: unknown) => void,
): TraceContext | undefined {
  if (option === undefined || option === false) return undefined;
  if (option === true) return validTrace(incoming.header('traceparent'), incoming.header('tracestate'));
  try {
    const given = option(incoming.head);
    if (given instanceof Promise) {
      given.catch(onError);
      throw invalidOption('trace', 'must return { traceparent } or undefined, not a promise');
    }
    return validTrace(given?.traceparent, given?.tracestate);
  } catch (error) {
    onError(error);
    return undefined;
  }
}

function validTrace(parent: unknown, state: unknown): TraceContext | undefined {
  const traceparent = validTraceparent(parent);
  if (traceparent === undefined) return undefined;
  const tracestate = validTracestate(state);
  return tracestate === undefined ? { traceparent } : { traceparent, tracestate };
}

/**
 * Validates a `traceparent`, and converts it to version 00. Later versions keep only the ids and the flag `sampled`.
 */
function validTraceparent(value: unknown): string | undefined {
  const match = typeof value === 'string' ? TRACEPARENT.exec(value) : null;
  if (match === null) return undefined;
  const [whole, version, traceId, parentId, flags, more] = match;
  if (version === 'ff' || ZEROS.test(traceId!) || ZEROS.test(parentId!)) return undefined;
  if (version === '00') return more === '' ? whole : undefined;
  const sampled = Number.parseInt(flags!, 16) & 1;
  return `00-${traceId}-${parentId}-0${sampled}`;
}

function validTracestate(value: unknown): string | undefined {
  if (typeof value !== 'string' || value.length > TRACESTATE_MAX) return undefined;
  const members = value
    .split(',')
    .map((member) => member.trim())
    .filter((member) => member !== '');
  const isValid = members.length > 0 && members.length <= MEMBERS_MAX && members.every((member) => MEMBER.test(member));
  return isValid ? members.join(',') : undefined;
}
