// The public HTTP server. It owns the clients' connections, so they stay open while the releases change.
// A client never delays a deploy: a release gets only complete requests, and can always finish its answers.
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';

import type { ReleaseProcess } from './release-process.js';
import type { Supervisor } from './supervisor.js';

/** The default of `limits.bodyBytes` in `serve`. */
const BODY_BYTES_MAX = 2 ** 20;
/** How long a request waits for a release, before it gets 503. */
const WAIT_MS_MAX = 60_000;
/** How long a connection may be idle. Your HTTPS proxy should close it earlier. */
const IDLE_MS_MAX = 120_000;

/** These describe one connection (RFC 9110, section 7.6.1), except for `expect`, which Node has already answered. */
const NOT_FORWARDED = new Set([
  'connection',
  'expect',
  'keep-alive',
  'proxy-connection',
  'te',
  'transfer-encoding',
  'upgrade',
]);

/** Waiting requests continue 16 at a time. All together could exceed `limits.connectionsPerUser`, and get 429. */
const queues = Array.from({ length: 16 }, (): Promise<unknown> => Promise.resolve());

export function createProxy(supervisor: Supervisor) {
  return createServer({ keepAliveTimeout: IDLE_MS_MAX }, (request, response) => {
    // After a crash, nobody knows whether the request has run, so the client must decide whether to repeat it.
    forward(supervisor, request, response).catch(() => refuse(response, 503));
  });
}

async function forward(supervisor: Supervisor, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const gone = new AbortController();
  response.on('close', () => response.writableFinished || gone.abort());
  const body = await readBody(request);
  if (body === undefined) return refuse(response, 413);
  const headers = { ...forwarded(request.headers), ...(body.length > 0 && { 'content-length': body.length }) };
  const options = { method: request.method, path: request.url, headers, signal: gone.signal };
  const attempt = async (): Promise<boolean> => {
    const release = supervisor.serving;
    if (release === undefined) return false;
    const answer = await release.send(options, body);
    // The next release gets what a stopping one has refused. Commands have ids, so none runs twice.
    const isRefused = answer.statusCode === 503 && release.stopping.aborted;
    if (isRefused) answer.resume();
    else relay(answer, response, release);
    return !isRefused;
  };
  let isAnswered = await attempt();
  while (!isAnswered) {
    await supervisor.waitForRelease(WAIT_MS_MAX);
    isAnswered = await throttled(attempt);
  }
}

function throttled<T>(work: () => Promise<T>): Promise<T> {
  const done = queues.shift()!.then(work);
  queues.push(done.catch(() => {}));
  return done;
}

/** Undefined if the body is too large. */
function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return new Promise((resolve, reject) => {
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
      else resolve(undefined);
    });
    request.on('end', () => resolve(Buffer.concat(chunks))).on('error', reject);
  });
}

/** Sends the answer at the client's pace. When the release stops, this process buffers the rest. */
function relay(answer: IncomingMessage, response: ServerResponse, { stopping }: ReleaseProcess): void {
  const resume = () => answer.resume();
  stopping.addEventListener('abort', resume);
  answer.on('close', () => stopping.removeEventListener('abort', resume));
  answer.on('data', (chunk: Buffer) => response.write(chunk) || stopping.aborted || answer.pause());
  answer.on('end', () => response.end()).on('error', () => response.destroy());
  response.on('drain', resume).setTimeout(IDLE_MS_MAX);
  response.writeHead(answer.statusCode!, forwarded(answer.headers)).flushHeaders();
}

function forwarded(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !NOT_FORWARDED.has(name)));
}

function refuse(response: ServerResponse, status: 413 | 503): void {
  if (response.headersSent) response.destroy();
  else response.writeHead(status, status === 503 ? { 'retry-after': '1' } : {}).end();
}
