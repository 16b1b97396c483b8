import type { SharedStore } from '../../../store/facade.js';
import { MemoirError, onAbort, startTimer, type Tables } from '../../../core/facade.js';
import {
  ANSWER_MS,
  foreignAnswerError,
  isFromHandler,
  noAnswerError,
  problemIn,
  RETURNED_HEADERS,
} from '../forwarding/forwarded-answer.js';
import { ADDRESSING_HEADERS } from '../forwarding/original-heads.js';
import { host } from '../host.js';
import type { Reply, ShortReply } from '../http/exchange.js';
import { ProblemError } from '../http/problems.js';
import type { Forward } from '../options.js';
import type { RequestContext } from '../request-context.js';
import type { ServerParts } from '../route.js';

/** Marks a request that was passed on, so that two processes which take each other for the writer do not loop. */
const FORWARDED = 'memoir-forwarded';

/**
 * Headers that are not forwarded: hop-by-hop (RFC 9110, section 7.6.1), body encoding, and origin checks. Host is
 * replaced by the writer's own, because a proxy in front of the writer may route by it.
 */
const NOT_FORWARDED = [
  /^(connection|keep-alive|proxy-.*|te|trailer|transfer-encoding|upgrade|expect)$/,
  /^(content-.*|accept-encoding)$/,
  ADDRESSING_HEADERS,
];

/**
 * Size and rate limit statuses from middleware in front of the writer. The client gets them, and they are not reported.
 */
const LIMITS = [413, 429];

/** Authentication statuses from such middleware. The client gets them, and they are reported: the URL may be wrong. */
const DENIALS = [401, 403];

/** Passes a request on to the process that writes, which authenticates it again, or names that process. */
export async function askWriter(
  served: object,
  forward: Forward | undefined,
  { originalHeads, forwardFailures }: ServerParts,
  context: RequestContext,
  json: unknown,
): Promise<Reply> {
  const address = 'writer' in served ? addressOf(served as SharedStore<Tables>) : undefined;
  const base = context.incoming.header(FORWARDED) === undefined ? forward?.(address) : undefined;
  if (base === undefined) throw 'writer' in served || forward !== undefined ? notWriter(address) : readOnly();
  if (context.incoming.direct?.hasRequest === false) throw requestNeeded();
  const url = new URL('commands', String(base).replace(/\/?$/, '/'));
  // Reports leave out the query string, from which `authenticate` may read a login.
  const destination = url.origin + url.pathname;
  const { target, head } = context.incoming;
  if (target.includes('?')) url.search = target.slice(target.indexOf('?'));
  const kept = [...head.headers].filter(([name]) => !NOT_FORWARDED.some((pattern) => pattern.test(name)));
  const added = { ...originalHeads.headersFor(head), 'content-type': 'application/json', [FORWARDED]: '1' };
  const call = new AbortController();
  const stopListening = onAbort(context.signal, () => call.abort());
  const cancelTimer = startTimer(ANSWER_MS, () => call.abort(noAnswerError()));
  try {
    context.check();
    const headers = { ...Object.fromEntries(kept), ...added };
    const reply = await post(url, { headers, body: JSON.stringify(json), signal: call.signal });
    const failure = failureIn(reply);
    if (failure !== undefined) forwardFailures.add(destination, failure);
    return reply;
  } catch (error) {
    if (!context.isAborted) forwardFailures.add(destination, error);
    const detail = 'the process that writes has not answered: send the commands again';
    throw new ProblemError(503, { code: 'OutcomeUnknown', detail, retryAfter: 1 });
  } finally {
    stopListening();
    cancelTimer();
  }
}

async function post(url: URL, init: RequestInit): Promise<ShortReply> {
  const response = await host.fetch(url, { ...init, method: 'POST', redirect: 'manual' });
  const headers = Object.fromEntries([...response.headers].filter(([name]) => RETURNED_HEADERS.includes(name)));
  return { status: response.status, headers, body: await response.text() };
}

/** The error to report for the writer's reply, if any. @throws if the reply must not be passed to the client */
function failureIn(reply: ShortReply): Error | undefined {
  const { status, headers, body } = reply;
  if (!isFromHandler(status, headers, body)) {
    if (LIMITS.includes(status)) return undefined;
    if (DENIALS.includes(status)) return foreignAnswerError(status);
    throw foreignAnswerError(status);
  }
  const reason = problemIn(reply)?.reason;
  if (reason !== 'NotWriter' && reason !== 'ReadOnly') return undefined;
  return new Error(`that process does not write: ${reason}`);
}

function addressOf(store: SharedStore<Tables>): string | undefined {
  let address: string | undefined;
  store
    .writer()
    .subscribe((writer) => (address = writer.address))
    .unsubscribe();
  return address;
}

function notWriter(writer: string | undefined): ProblemError {
  const details = { code: 'LogRefused', reason: 'NotWriter', detail: 'another process accepts commands' } as const;
  return new ProblemError(503, { ...details, retryAfter: 1, ...(writer !== undefined && { writer }) });
}

function requestNeeded(): MemoirError {
  const message =
    'this process forwards commands, and the writer authenticates them again: pass `request` to run, with the ' +
    'headers of a login of the user, or call run in the process that writes';
  return new MemoirError('OptionInvalid', message, { path: 'request' });
}

function readOnly(): ProblemError {
  return new ProblemError(403, { code: 'LogRefused', reason: 'ReadOnly', detail: 'this server accepts no commands' });
}
