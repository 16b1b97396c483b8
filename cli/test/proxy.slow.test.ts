// The supervisor's proxy, in this process. Its release only names the port of a server that sends prepared bytes.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { STATUS_CODES } from 'node:http';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';

import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { suiteFolder } from '../../test/support/folders/temporary-folders.js';
import { testSeeds } from '../../test/support/random/random-seed.js';
import { TestRandom } from '../../test/support/random/test-random.js';
import { DeployFolder } from '../src/supervisor/deploy-folder.js';
import { createProxy } from '../src/supervisor/proxy.js';
import { Supervisor } from '../src/supervisor/supervisor.js';
import { chunked, lines, RawReader, type RawMessage } from './support/raw-http.js';

const NAMES = [
  'Content-Disposition',
  'Content-Type',
  'Set-Cookie',
  'Cookie',
  'Authorization',
  'ETag',
  'X-A',
  '__proto__',
];
const IGNORED_IN_REQUESTS = /^connection:/i;
/** An answer that ends with its connection reaches the client in chunks. */
const IGNORED_IN_ANSWERS = /^(date|connection|keep-alive|transfer-encoding):/i;
const GET = lines(['GET / HTTP/1.1', 'Host: a']);
const OK = `${lines(['HTTP/1.1 200 OK', 'Content-Length: 2'])}ok`;

const dir = suiteFolder();
/** The server records each request, and takes its answer from the list. */
const received: RawMessage[] = [];
const answers: string[] = [];
const server = createServer({ noDelay: true }, (socket) => void answerAll(socket).catch(() => socket.destroy()));
let supervisor: Supervisor;
let proxy: ReturnType<typeof createProxy>;

async function answerAll(socket: Socket): Promise<never> {
  const reader = new RawReader(socket);
  for (;;) {
    received.push(await reader.request());
    const answer = answers.shift()!;
    if (answer.includes('Connection: close')) socket.end(answer, 'latin1');
    else socket.write(answer, 'latin1');
  }
}

const portOf = (listening: Server) => (listening.address() as AddressInfo).port;

function open(target: Server) {
  const socket = connect({ port: portOf(target), host: '127.0.0.1', noDelay: true });
  onTestFinished(() => void socket.destroy());
  return { reader: new RawReader(socket), send: (request: string) => socket.write(request, 'latin1') };
}

/** Returns what the client and the server have received, without the headers that may differ. */
async function exchange({ reader, send }: ReturnType<typeof open>, request: string, answer: string) {
  answers.push(answer);
  send(request);
  const answered = await reader.answers(request.split(' ')[0]!);
  return [...without(IGNORED_IN_ANSWERS, answered), ...without(IGNORED_IN_REQUESTS, received.splice(0))];
}

function without(ignored: RegExp, messages: readonly RawMessage[]): RawMessage[] {
  return messages.map((message) => ({ ...message, headers: message.headers.filter((line) => !ignored.test(line)) }));
}

class Messages {
  readonly #random: TestRandom;

  constructor(seed: number) {
    this.#random = new TestRandom(seed);
  }

  request(method: string): string {
    const path = this.#random.pick(['/', '/a/../b//c', '/%C3%9C?x=%20&x=', '/health?probe', 'http://a/b']);
    const framing = this.#random.pick(['none', 'length', 'chunks']);
    return this.#message(`${method} ${path} HTTP/1.1`, [`${this.#anyCase('Host')}: a`], framing, true);
  }

  answer(method: string): string {
    const random = this.#random;
    const interim = this.#some(() => lines([this.#interimLine(), ...this.#fields()]), 2);
    const statusLine = this.#statusLine([200, 200, 201, 204, 206, 304, 404, 503, 999]);
    const hasBody = method !== 'HEAD' && !/^\S+ [23]04/.test(statusLine);
    const framing = random.pick(hasBody ? ['length', 'chunks', 'close'] : ['length', 'chunks', 'none']);
    // Node closes the client's connection after such an answer, as it does without a supervisor.
    const valid = framing === 'chunks' && /^\S+ [23]04/.test(statusLine) ? 'none' : framing;
    return interim.join('') + this.#message(statusLine, valid === 'close' ? ['Connection: close'] : [], valid, hasBody);
  }

  #message(startLine: string, required: string[], framing: string, hasBody: boolean): string {
    const chunks = this.#some(() => this.#bytes(0, 1 + this.#random.below(this.#random.pick([10, 40_000]))), 3);
    const headers = this.#fields();
    let body = framing === 'none' ? '' : chunks.join('');
    if (framing === 'length') required.push(`${this.#anyCase('Content-Length')}: ${body.length}`);
    if (framing === 'chunks') {
      required.push('Transfer-Encoding: chunked', ...this.#some(() => 'Trailer: X-A', 1));
      body = chunked(chunks, this.#fields());
    }
    for (const line of required) headers.splice(this.#random.below(headers.length + 1), 0, line);
    return lines([startLine, ...headers]) + (hasBody ? body : '');
  }

  /** Node writes the standard reason phrase in an interim answer. Clients ignore it: see RFC 9112, section 4. */
  #interimLine(): string {
    const code = this.#random.pick([100, 102, 103, 199]);
    return `HTTP/1.1 ${code} ${STATUS_CODES[code] ?? 'unknown'}`;
  }

  #statusLine(codes: readonly number[]): string {
    return `HTTP/1.1 ${this.#random.pick(codes)} ${this.#text()}`;
  }

  #fields(): string[] {
    return this.#some(() => `${this.#anyCase(this.#random.pick(NAMES))}: ${this.#text()}`, 6);
  }

  #text(): string {
    const utf8 = Buffer.from('Übersicht €').toString('latin1');
    const any = this.#bytes(0x21, 8).replaceAll('\x7f', 'x');
    return this.#random.pick(['', 'a,  b;\tc', 'filename="Übersicht.csv"', utf8, any]);
  }

  #bytes(lowest: number, length: number): string {
    const pattern = Buffer.from(Array.from({ length: 31 }, () => this.#random.between(lowest, 256)));
    return Buffer.alloc(length, pattern).toString('latin1');
  }

  #anyCase(name: string): string {
    return this.#random.pick([name, name.toLowerCase(), name.toUpperCase()]);
  }

  #some(create: () => string, countMax: number): string[] {
    return Array.from({ length: this.#random.below(countMax + 1) }, create);
  }
}

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const listening = JSON.stringify({ kind: 'listening', port: portOf(server), lineage: 'a' });
  writeFileSync(join(dir, 'main.cjs'), `process.on('message', () => {}).send(${listening});`);
  const folder = new DeployFolder(dir);
  folder.settle(dir);
  supervisor = new Supervisor(folder, { main: 'main.cjs', dataDir: dir, restartsHung: false }, undefined);
  supervisor.keepServing();
  proxy = createProxy(supervisor);
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
});

afterAll(async () => {
  await supervisor.stop();
  proxy.close();
  server.close();
});

it.each(testSeeds)('passes random requests and answers with the same bytes (seed %i)', async (seed) => {
  const messages = new Messages(seed);
  const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'PROPFIND'];
  const proxied = open(proxy);
  for (let round = 0; round < 600; round++) {
    const method = methods[round % methods.length]!;
    const request = messages.request(method);
    const answer = messages.answer(method);
    const direct = await exchange(open(server), request, answer);
    expect(await exchange(proxied, request, answer), `round ${round}`).toEqual(direct);
  }
});

it.each([
  [
    'a name with an umlaut after the length',
    ['Content-Length: 2', 'Content-Disposition: attachment; filename="Ü.csv"'],
  ],
  ['a large header', ['Content-Length: 2', `X-A: ${'a'.repeat(100_000)}`]],
  ['many headers', [...Array.from({ length: 3000 }, (_, index) => `X-${index}: a`), 'Content-Length: 2']],
])('passes an answer with %s', async (_, headers) => {
  const [answer] = await exchange(open(proxy), GET, `${lines(['HTTP/1.1 200 OK', ...headers])}ok`);
  expect(answer).toMatchObject({ headers, body: 'ok' });
});

it('keeps the order of the answers to pipelined requests, with their interim answers', async () => {
  const { reader, send } = open(proxy);
  const answer = lines(['HTTP/1.1 103 Early Hints']) + OK;
  answers.push(answer, answer, answer);
  send(GET.repeat(3));
  for (let count = 0; count < 3; count++)
    expect(await reader.answers('GET')).toMatchObject([{ startLine: 'HTTP/1.1 103 Early Hints' }, { body: 'ok' }]);
  received.length = 0;
});

it('sends one 100 Continue', async () => {
  const request = `${lines(['PUT / HTTP/1.1', 'Host: a', 'Expect: 100-continue', 'Content-Length: 1'])}a`;
  expect(await exchange(open(proxy), request, OK)).toMatchObject([
    { startLine: 'HTTP/1.1 100 Continue' },
    { body: 'ok' },
    { headers: ['Host: a', 'Content-Length: 1'], body: 'a' },
  ]);
});

it('sends no chunks and no interim answers to a client of HTTP/1.0, and adds its missing host', async () => {
  const head = lines(['HTTP/1.1 200 OK', 'Trailer: X-A', 'Transfer-Encoding: chunked']);
  const answer = lines(['HTTP/1.1 103 Early Hints']) + head + chunked(['o', 'k'], ['X-A: 1']);
  expect(await exchange(open(proxy), lines(['GET / HTTP/1.0']), answer)).toMatchObject([
    { headers: [], body: 'ok', trailers: [] },
    { headers: ['Host: localhost'] },
  ]);
});

it.each([
  ['no HTTP', 'hello\r\n\r\n'],
  ['a status below 100', lines(['HTTP/1.1 099 Low', 'Content-Length: 0'])],
  ['a control character in the reason', lines(['HTTP/1.1 200 O\x01K', 'Content-Length: 0'])],
  ['a control character in a header', lines(['HTTP/1.1 200 OK', 'X-A: \x01', 'Content-Length: 0'])],
  ['two lengths', `${lines(['HTTP/1.1 200 OK', 'Content-Length: 1', 'Content-Length: 2'])}ok`],
  ['too long a body', `${OK}more`],
  ['too short a body', `${lines(['HTTP/1.1 200 OK', 'Connection: close', 'Content-Length: 9'])}ok`],
  ['a damaged chunk', `${lines(['HTTP/1.1 200 OK', 'Transfer-Encoding: chunked'])}2\r\nok\r\nzz\r\n`],
  ['a damaged trailer', lines(['HTTP/1.1 200 OK', 'Transfer-Encoding: chunked']) + chunked([], ['X-A: \x01'])],
  ['a trailer but no chunks', `${lines(['HTTP/1.1 200 OK', 'Trailer: X-A', 'Content-Length: 2'])}ok`],
  ['chunks in a 204', lines(['HTTP/1.1 204 None', 'Transfer-Encoding: chunked', 'Trailer: X-A'])],
  ['a second answer', OK + OK],
  ['another protocol', lines(['HTTP/1.1 101 Switching Protocols', 'Connection: upgrade', 'Upgrade: websocket'])],
])('ends the request, and keeps serving, after an answer with %s', async (_, answer) => {
  const printing = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => printing.mockRestore());
  const { reader, send } = open(proxy);
  answers.push(answer);
  send(lines(['GET / HTTP/1.1', 'Host: a', 'Connection: close']));
  await reader.rest();
  expect((await exchange(open(proxy), GET, OK))[0]).toMatchObject({ body: 'ok' });
});
