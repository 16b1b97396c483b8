import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { decideOn, decider, openStore, type FactOf } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';

const tables = sessionTables();
const events = { Paid: t.strict({ cents: t.number }) };
const account = decider({
  initialState: () => 0,
  evolve: (sum: number, { data }: FactOf<typeof events>) => sum + data.cents,
  decide: (cents: number): FactOf<typeof events> => ({ type: 'Paid', data: { cents } }),
});
const pay = commandOn(tables, events).forUser()(t.string, (tx, stream) => decideOn(tx, stream, account, 1).state, {
  allow: true,
});

const databaseUrl = await createDatabase();

async function startServer(writers: 'one' | 'many') {
  const log = postgresLog({ connectionString: databaseUrl, name: writers, writers });
  const store = await openStore({ tables, events, log, keep: { batches: 5 }, retain: 'all' });
  const authenticate = () => ({ user: { id: 'u' } });
  const handler = serve(store, { commands: { pay }, limits: { requestsPerSecond: Infinity }, authenticate });
  onTestFinished(async () => {
    handler.close();
    await store.close();
  });
  return async (id: string, stream: string): Promise<unknown> => {
    const body = JSON.stringify({ id, name: 'pay', input: stream });
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const answer = (await (await handler(new Request('http://localhost/commands', init))).json()) as { value?: number };
    return answer.value ?? answer;
  };
}

it.each(['one', 'many'] as const)('commands see complete event streams, with writers: %s', async (writers) => {
  const first = await startServer(writers);
  const second = writers === 'many' ? await startServer(writers) : first;
  const streams = Array.from({ length: 8 }, (_, i) => `account-${i}`);
  for (let paid = 0; paid < 20; paid += 2) {
    const payTwice = async (stream: string) =>
      new Set(await Promise.all([first, second].map((send, i) => send(`${stream}-${paid + i}`, stream))));
    expect(await Promise.all(streams.map(payTwice))).toEqual(streams.map(() => new Set([paid + 1, paid + 2])));
  }
});
