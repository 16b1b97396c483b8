import { constants, createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';

import { onTestFinished } from 'vitest';

import type { EtcdMethod } from '../../../src/storage/etcd/etcd-api.js';
import { bytesOf } from '../logs/block-store-contract.js';

/**
 * What a node answers to the next call of a method: messages, an error, nothing, or refusals of this call and the later
 * ones on its connection. A function is called instead of an answer.
 */
type Answer =
  | readonly object[]
  | { readonly code: number; readonly message: string; readonly isRaw?: boolean }
  | 'silence'
  | 'refusals'
  | (() => void);

type Method = EtcdMethod<object, object>;

export const header = { revision: 7 };
export const empty = [{ header }];

/** A range with one block. */
export const block = (index: number, text: string): object => {
  const key = bytesOf(`log:block:${String(index).padStart(16, '0')}`);
  return { header, kvs: [{ key, value: bytesOf(text), mod_revision: 7 }], count: 1 };
};

function respond(stream: ServerHttp2Stream, method: Method, answer: Exclude<Answer, 'refusals'>): void {
  if (answer === 'silence') return;
  if (typeof answer === 'function') return answer();
  const headers = { 'content-type': 'application/grpc' };
  if ('code' in answer) {
    const { code, message, isRaw } = answer;
    const status = { 'grpc-status': code, 'grpc-message': isRaw === true ? message : encodeURIComponent(message) };
    stream.respond({ ...headers, ...status }, { endStream: true });
    return;
  }
  stream.respond(headers, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
  for (const message of answer) {
    const bytes = method.answer.encode(message);
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(bytes.length, 1);
    stream.write(prefix);
    stream.write(bytes);
  }
  stream.end();
}

/** Starts a node with one answer for each call; the last one is repeated. */
export async function node(...answers: readonly (readonly [Method, readonly Answer[]])[]): Promise<string> {
  const left = new Map(answers.map(([method, all]) => [`/${method.path}`, { method, all: [...all] }]));
  const server = createServer();
  const sessions = new Set<ServerHttp2Session>();
  server.on('session', (session) => void sessions.add(session));
  const refusing = new Set<unknown>();
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    stream.on('error', () => undefined); // the client ends some calls
    const { method, all } = left.get(path!)!;
    const answer = refusing.has(stream.session) || all.length === 1 ? all[0]! : all.shift()!;
    if (answer === 'refusals') refusing.add(stream.session);
    if (answer === 'refusals' || refusing.has(stream.session)) stream.close(constants.NGHTTP2_REFUSED_STREAM);
    else respond(stream, method, answer);
  });
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close();
    for (const session of sessions) session.destroy();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
