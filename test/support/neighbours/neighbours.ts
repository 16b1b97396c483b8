import { Agent } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { startChild } from './child.js';
import type { NoisyControls } from './noisy-user.js';
import { send, type Call } from './send.js';
import type { ServerControls } from './server.js';
import { QUIET_TICKET } from './tracker.js';

const QUIET_QUERY = { from: 'tickets', where: { id: QUIET_TICKET } };

/** What the quiet user has waited, in ms. */
export interface Waits {
  readonly command: number[];
  readonly query: number[];
  /** From sending a command until its change has arrived on the sync stream. */
  readonly update: number[];
}

/** The tracker's server and a noisy user, each in a process, and a quiet user in this one. */
export async function startNeighbours(tickets: number, heapMb: number) {
  const server = await startChild<ServerControls>(
    'server',
    [tickets],
    ['--expose-gc', `--max-old-space-size=${heapMb}`],
  );
  const port = await server.ask('port');
  const noisy = await startChild<NoisyControls>('noisy-user', [port, tickets]);
  const quiet = new QuietUser(port);
  return {
    server,
    noisy,
    /** The quiet user writes and reads while the noisy one sends: for a time, and `then` until that is done. */
    async observe(noise: string | undefined, ms: number, then?: () => Promise<unknown>): Promise<Waits> {
      if (noise !== undefined) await noisy.ask('start', noise);
      try {
        return await quiet.workUntil(sleep(ms).then(then));
      } finally {
        await noisy.ask('end');
      }
    },
    stop: () => Promise.all([server.stop(), noisy.stop()]),
  };
}

/** With fewer, one pause of the machine decides the median. */
const SAMPLES_MIN = 7;

class QuietUser {
  #writes = 0;

  constructor(readonly port: number) {}

  async workUntil(end: Promise<unknown>): Promise<Waits> {
    const waits: Waits = { command: [], query: [], update: [] };
    const agent = new Agent({ keepAlive: true });
    const state = { hasEnded: false };
    const ended = Promise.allSettled([end]).then(() => (state.hasEnded = true));
    try {
      const stream = await send(this.port, agent, 'quiet', { path: '/sync', body: { subscriptions: [QUIET_QUERY] } });
      const updates = stream.setEncoding('utf8')[Symbol.asyncIterator]();
      do await this.#work(agent, updates, waits);
      while (!state.hasEnded || waits.command.length < SAMPLES_MIN);
      await Promise.all([end, ended]);
      return waits;
    } finally {
      agent.destroy();
    }
  }

  async #work(agent: Agent, updates: AsyncIterator<string>, waits: Waits): Promise<void> {
    const n = ++this.#writes;
    const expectOk = async (call: Call): Promise<string> => {
      const response = await send(this.port, agent, 'quiet', call);
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(`the quiet user has got ${body}`);
      return body;
    };
    let start = performance.now();
    await expectOk({ path: '/commands', body: { id: String(n), name: 'count', input: n } });
    waits.command.push(performance.now() - start);
    for (let received = ''; !received.includes(`"n":${n},`);) {
      const next = await updates.next();
      if (next.done === true) throw new Error(`the stream of the quiet user has ended with ${received}`);
      received += next.value;
    }
    waits.update.push(performance.now() - start);
    start = performance.now();
    const answer = await expectOk({ path: '/query', body: { query: QUIET_QUERY } });
    waits.query.push(performance.now() - start);
    if (!answer.includes(`"n":${n},`)) throw new Error(`the quiet user has read ${answer} after writing ${n}`);
    await sleep(12);
  }
}
