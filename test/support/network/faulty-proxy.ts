import { request as send, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { TestRandom } from '../random/test-random.js';

/** What the proxy does to a request. */
export type Fault =
  | 'none'
  | 'loseRequest'
  | 'loseAnswer'
  /** The connection ends within the answer; for a stream, within one of its first lines. */
  | 'cutAnswer'
  /** The request is late, and its answer comes in parts. */
  | 'delay'
  /** The server gets it twice at once. */
  | 'repeat'
  /** The server also gets an earlier request again. */
  | 'repeatOld';

type Route = 'commands' | 'sync';

interface Received {
  readonly route: Route;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

/** An HTTP proxy for the routes of a client, with faults. */
export class FaultyProxy {
  /** The URL of the server. Without one, the answer is 502. */
  target: string | undefined;
  /** The faults of the next requests, in order. */
  readonly plan: Record<Route, Fault[]> = { commands: [], sync: [] };
  /** All requests for commands that have arrived. */
  readonly commands: Received[] = [];
  /** The type of the first update of each stream. */
  readonly streams: string[] = [];
  /** Is called when the server begins to answer a request for commands, before the client learns of it. */
  onAnswer: (() => void) | undefined;
  readonly #random: TestRandom;
  readonly #open = new Set<ServerResponse>();

  constructor(seed: number) {
    this.#random = new TestRandom(seed);
  }

  readonly listener: RequestListener = (request, response) => {
    this.#open.add(response);
    response.on('close', () => this.#open.delete(response));
    this.#pass(request, response).catch(() => response.destroy());
  };

  /** Ends all streams and unanswered requests. */
  cut(): void {
    for (const response of this.#open) response.destroy();
  }

  /** Whether a client has tried to send the command with this label. */
  hasSeen(label: string): boolean {
    return this.commands.some(({ body }) => body.includes(`"${label}"`));
  }

  async #pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const route = request.url!.endsWith('/sync') ? 'sync' : 'commands';
    const received = { route, headers: request.headers, body: await buffer(request) } as const;
    if (route === 'commands') this.commands.push(received);
    if (this.target === undefined)
      return void response.writeHead(502, { 'content-type': 'text/html' }).end('<h1>Bad Gateway</h1>');
    const fault = this.plan[route].shift() ?? 'none';
    if (fault === 'loseRequest') return void response.destroy();
    if (fault === 'delay') await sleep(this.#random.below(150));
    if (fault === 'repeat') this.#repeat(received);
    if (fault === 'repeatOld') this.#repeat(this.#random.pick(this.commands));
    const answer = await this.#forward(received);
    if (route === 'commands') this.onAnswer?.();
    if (response.destroyed || fault === 'loseAnswer') return void [answer.destroy(), response.destroy()];
    response.on('close', () => answer.destroy());
    await this.#relay(answer, response.writeHead(answer.statusCode!, answer.headers), route, fault);
  }

  async #relay(answer: IncomingMessage, response: ServerResponse, route: Route, fault: Fault): Promise<void> {
    const write = (part: Buffer) => new Promise((resolve) => response.write(part, resolve));
    let chunksToCut = fault === 'cutAnswer' ? this.#random.below(route === 'sync' ? 4 : 1) : Infinity;
    let hasBegun = route !== 'sync';
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      if (!hasBegun) this.streams.push(/"type":"(\w+)"/.exec(chunk.toString())?.[1] ?? 'none');
      hasBegun = true;
      const middle = this.#random.below(chunk.length);
      await write(chunk.subarray(0, middle));
      if (chunksToCut-- === 0) return void response.destroy();
      if (fault === 'delay') await sleep(this.#random.below(15));
      await write(chunk.subarray(middle));
    }
    response.end();
  }

  #repeat(received: Received): void {
    this.#forward(received).then(
      (answer) => answer.destroy(),
      () => undefined,
    );
  }

  #forward({ route, headers, body }: Received): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      if (this.target === undefined) throw new Error('the server is down');
      send(`${this.target}/${route}`, { method: 'POST', headers, agent: false }, resolve).on('error', reject).end(body);
    });
  }
}
