import { expect, onTestFinished, vi } from 'vitest';

import { boardClient, type BoardClient, type Call, type Report } from './board-client.js';
import { queries } from './board.js';

/** Only to end a test that hangs. */
export const PATIENCE = { timeout: 90_000, interval: 25 };

/** A client in a page or in Node. */
export interface Agent {
  readonly user: string;
  run(call: Call): Promise<void> | void;
  look(): Promise<ReturnType<BoardClient['look']>> | ReturnType<BoardClient['look']>;
}

export function nodeAgent(url: string, user: string, reports: Report[]) {
  const client = boardClient({ url, user: { id: user }, headers: { cookie: `user=${user}` } }, (one) =>
    reports.push(one),
  );
  onTestFinished(() => client.close());
  return { ...client, user };
}

export const note = (label: string): Call => ({ name: 'note', input: { label } });

async function post(url: string, user: string, body: object) {
  const headers = { cookie: `user=${user}`, 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return JSON.parse(text);
}

/** Gives an empty board its teams, tickets and journals. */
export const setUp = (url: string) => post(`${url}/commands`, 'ada', { id: 'first', name: 'setUp' });

/** Runs a command without a client. */
export const runDirectly = (url: string, user: string, call: Call) =>
  post(`${url}/commands`, user, { id: call.input.label, ...call });

export async function journalAt(url: string, user: string): Promise<string[]> {
  return (await post(`${url}/query`, user, { query: queries.journal.data })).result[0].labels;
}

/** Waits until a client has nothing to send, shows the server's answers for its user, and holds no other tickets. */
export async function converged(agent: Agent, url: string): Promise<void> {
  const compare = async () => {
    const shown = await agent.look();
    expect(shown).toMatchObject({ connection: 'online', waiting: 0 });
    const answers = Object.entries(queries).map(async ([name, { data }]) => {
      return [name, (await post(`${url}/query`, agent.user, { query: data })).result];
    });
    const results = Object.fromEntries(await Promise.all(answers));
    expect(shown.results).toEqual(results);
    expect(new Set(shown.held)).toEqual(new Set([...results.closed, ...results.top].map(({ id }) => id)));
  };
  await vi.waitFor(compare, PATIENCE);
}
