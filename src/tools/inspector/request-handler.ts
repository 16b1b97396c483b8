import { Buffer } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';

import { MemoirError, messageOf } from '../../core/facade.js';
import { checkAdmission } from './admission.js';
import { activityAnswer, newsAnswer } from './answers/activity.js';
import { batchAnswer, batchesAnswer } from './answers/batches.js';
import { findAnswer } from './answers/find.js';
import { momentAnswer, schemaAnswer } from './answers/moment.js';
import { queryAnswer } from './answers/query.js';
import { rowAnswer } from './answers/row.js';
import { rowsAnswer } from './answers/rows.js';
import { seriesAnswer } from './answers/series.js';
import { sqlAnswer } from './answers/sql.js';
import { eventsAnswer, streamsAnswer } from './answers/streams.js';
import { undoAnswer } from './answers/undo.js';
import { valueAnswer } from './answers/value.js';
import type { Answers } from './answers.js';
import type { Answer, Inspection, RequestContext } from './inspected.js';
import { pageFile } from './page-files.js';
import { RequestParameters, RequestProblem } from './request-parameters.js';

const ANSWERS: { readonly [N in keyof Answers]: Answer<N> } = {
  schema: schemaAnswer,
  news: newsAnswer,
  moment: momentAnswer,
  rows: rowsAnswer,
  row: rowAnswer,
  value: valueAnswer,
  batches: batchesAnswer,
  batch: batchAnswer,
  streams: streamsAnswer,
  events: eventsAnswer,
  find: findAnswer,
  query: queryAnswer,
  sql: sqlAnswer,
  series: seriesAnswer,
  activity: activityAnswer,
  undo: undoAnswer,
};

/**
 * Required for writes, against CSRF: other sites need a CORS preflight to send it, which the inspector never grants.
 */
export const WRITE_HEADER = 'x-memoir-inspector';

/**
 * Security headers. The page runs only its own script, and cannot turn row contents into HTML (Trusted Types). It
 * cannot be framed, which prevents clickjacking.
 */
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

/** Sends the answer to a request, or says why there is none. */
export async function handleRequest(
  inspection: Inspection,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    await checkAdmission(inspection.allow, request);
    await answer(inspection, request, response);
  } catch (error) {
    // The host program has already sent a response, for example after a timeout.
    if (response.headersSent) return;
    const { status, message } = problemOf(error);
    sendJson(response, status, { error: message });
  }
}

async function answer(inspection: Inspection, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { name, search } = targetOf(request);
  if (isMountPoint(request, name)) {
    // Redirect to the path with a trailing slash, because the page's URLs are relative.
    response.writeHead(302, { location: `./${name}/${search === '' ? '' : `?${search}`}` });
    return void response.end();
  }
  checkMethod(request, name === 'undo');
  if (Object.hasOwn(ANSWERS, name)) {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    // Disable keep-alive for long polls, or the page could keep polling, and `server.close()` would never finish.
    if (name === 'news') response.shouldKeepAlive = false;
    const held = await inspection.access(request);
    try {
      const signal = held.signal === undefined ? closed.signal : AbortSignal.any([closed.signal, held.signal]);
      const context: RequestContext = { signal, request };
      const inspected = { ...inspection, source: held.store, title: inspection.title ?? held.name ?? 'memoir' };
      const result = await ANSWERS[name as keyof Answers](inspected, new RequestParameters(search), context);
      return sendJson(response, 200, result);
    } finally {
      held.release?.();
    }
  }
  const file = await pageFile(name === '' ? 'index.html' : name);
  if (file === undefined) throw new RequestProblem(404, `there is no ${name}`);
  response.writeHead(200, { 'content-type': file.type, 'content-length': file.content.length });
  response.end(file.content);
}

/**
 * True if a browser opens the mount path without its trailing slash. That path may end in the name of an API request,
 * so this checks the header Accept: the page's own requests never ask for HTML.
 */
function isMountPoint({ method, headers }: IncomingMessage, name: string): boolean {
  const isReading = method === 'GET' || method === 'HEAD';
  return isReading && name !== '' && name !== 'index.html' && headers.accept?.includes('text/html') === true;
}

/**
 * The last part of the path, which tells what is asked for, wherever the inspector is mounted. Frameworks such as
 * Express remove the path of the mount from `url`, and keep the whole in `originalUrl`.
 */
function targetOf(request: IncomingMessage & { readonly originalUrl?: string }): {
  readonly name: string;
  readonly search: string;
} {
  const url = request.originalUrl ?? request.url ?? '/';
  const end = url.indexOf('?');
  const path = end < 0 ? url : url.slice(0, end);
  return { name: path.slice(path.lastIndexOf('/') + 1), search: end < 0 ? '' : url.slice(end + 1) };
}

function checkMethod({ method, headers }: IncomingMessage, writes: boolean): void {
  if (!writes && method !== 'GET' && method !== 'HEAD') throw new RequestProblem(405, 'only GET is allowed here');
  if (writes && method !== 'POST') throw new RequestProblem(405, 'only POST is allowed here');
  if (writes && headers[WRITE_HEADER] === undefined)
    throw new RequestProblem(403, `a request that writes needs the header ${WRITE_HEADER}`);
}

function problemOf(error: unknown): { readonly status: number; readonly message: string } {
  if (error instanceof RequestProblem) return error;
  if (!(error instanceof MemoirError)) return { status: 500, message: messageOf(error) };
  const { code, message } = error;
  if (error.reason === 'StoreNotFound') return { status: 404, message: 'there is no such store' };
  // The batch or state was there, and retention has dropped it.
  if (code === 'OffsetCompacted') return { status: 410, message };
  return { status: code === 'Conflict' ? 409 : 400, message };
}

function sendJson(response: ServerResponse, status: number, data: unknown): void {
  const body = Buffer.from(JSON.stringify(data));
  response.writeHead(status, { 'content-type': 'application/json', 'content-length': body.length });
  response.end(body);
}
