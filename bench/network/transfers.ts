import { deepStrictEqual } from 'node:assert';
import { randomInt, randomUUID } from 'node:crypto';
import { Agent, type IncomingMessage } from 'node:http';

import type { Measured } from '../harness/measure.js';
import type { Remote } from './remote.js';
import { OPENING_BALANCE, TRANSFERS_PER_REQUEST, type NetworkOrder } from './workload.js';

/** Sends one request of a user, and returns the number of its transfers. */
type Send = (user: number) => Promise<number>;

/** Transfers a second, and the server's processor time for each in µs. @throws if a balance is wrong */
export async function measureTransfers(server: Remote, order: NetworkOrder): Promise<Measured> {
  const { rows, clients, peer } = order;
  const agent = new Agent({ keepAlive: true });
  const balances = Array.from({ length: rows }, () => OPENING_BALANCE);
  const confirmed = Array.from({ length: clients }, () => 0);

  function nextTransfer() {
    const [from, to, amount] = [randomInt(rows), randomInt(rows), randomInt(1, 10)];
    balances[from]! -= amount;
    balances[to]! += amount;
    return { from, to, amount };
  }
  const sendOne: Send = async (user) => {
    const commands = [{ id: randomUUID(), name: 'transfer', input: nextTransfer() }];
    return countAccepted(await server.post(agent, user, '/commands', { commands }));
  };
  async function sendQueue(user: number, path: string): Promise<number> {
    const last = confirmed[user]!;
    const commands = [];
    for (let i = 1; i <= TRANSFERS_PER_REQUEST; i++)
      commands.push({ sequence: last + i, name: 'transfer', version: 1, input: nextTransfer(), age: 0 });
    confirmed[user] = last + commands.length;
    return countAccepted(await server.post(agent, user, path, { client: 'bench', confirmed: last, user, commands }));
  }

  const figures = {
    ...(await measureRate('many', (user) => sendQueue(user, '/commands'), server, order)),
    ...(await measureRate('one', sendOne, server, order)),
    ...(peer === 'sqlite' && (await measureRate('together', (user) => sendQueue(user, '/together'), server, order))),
  };
  deepStrictEqual(await server.ask('balances'), balances, 'the balances differ from the transfers that were sent');
  return { figures };
}

async function measureRate(name: string, send: Send, server: Remote, { clients, budget }: NetworkOrder) {
  async function sendFor(ms: number): Promise<number> {
    const end = performance.now() + ms;
    let done = 0;
    const connections = Array.from({ length: clients }, async (_, user) => {
      while (performance.now() < end) {
        const count = await send(user);
        done += count;
      }
    });
    await Promise.all(connections);
    return done;
  }
  await sendFor(budget / 3);
  const [cpu, begin] = [await server.ask('cpu'), performance.now()];
  const done = await sendFor(budget);
  const rate = (done * 1000) / (performance.now() - begin);
  return { [name]: rate, [`${name}.cpu`]: (((await server.ask('cpu')) - cpu) * 1000) / done };
}

async function countAccepted(response: IncomingMessage): Promise<number> {
  let text = '';
  await new Promise((resolve, reject) => {
    response.on('data', (chunk: string) => (text += chunk));
    response.on('end', resolve).on('error', reject);
  });
  const { outcomes } = JSON.parse(text) as { readonly outcomes: readonly { readonly status: string }[] };
  if (outcomes.some(({ status }) => status !== 'accepted')) throw new Error(`a transfer was refused: ${text}`);
  return outcomes.length;
}
