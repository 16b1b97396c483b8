// The process of the noisy user. Writing its requests must not be what the quiet user waits for.
import { once } from 'node:events';
import { Agent } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { NOISE, type Noise } from './noise.js';
import { offer } from './offer.js';
import { send } from './send.js';

const CONNECTIONS = 100;

const [port, tickets] = process.argv.slice(2).map(Number) as [number, number];
let rounds = 0;

class Session {
  /** How often each status, or each limit, was the answer. */
  readonly answers: Record<string, number> = {};
  readonly #agent = new Agent({ keepAlive: true });
  #hasEnded = false;

  async repeat(noise: Noise, connection: number): Promise<void> {
    await sleep(3 * connection);
    while (!this.#hasEnded) {
      try {
        const response = await send(port, this.#agent, 'noisy', noise.call(connection, rounds++, tickets));
        const { statusCode = 0, headers } = response;
        const limit = statusCode === 200 ? undefined : /"name":"(\w+)"/.exec(await text(response))?.[1];
        const answer = limit ?? String(statusCode);
        this.answers[answer] = (this.answers[answer] ?? 0) + 1;
        if (statusCode !== 200) await sleep(headers['retry-after'] === undefined ? 0 : 1000);
        else if (noise.isUnread === true) return void response.on('error', () => undefined);
        else await once(response.resume(), 'end');
      } catch {
        // The server cuts an answer off if it needs its memory.
        await sleep(100);
      }
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#agent.destroy();
  }
}

let session = new Session();

const controls = {
  start(name: string): void {
    session = new Session();
    for (let connection = 0; connection < CONNECTIONS; connection++) void session.repeat(NOISE[name]!, connection);
  },
  answers: () => session.answers,
  end: () => session.end(),
};
export type NoisyControls = typeof controls;
offer(controls);
