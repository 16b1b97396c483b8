import { connect } from 'node:net';
import { createInterface } from 'node:readline';

import * as t from 'io-ts';

import { effects, openStore, table } from '../../../src/entries/index.js';
import { fileLog, type FileLogOptions } from '../../../src/entries/log-file.js';
import type { Sent } from './event-receiver.js';

const tables = { last: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
const events = { Numbered: t.strict({ n: t.number }) };

/** The deliveries that may run at the same time, and so be repeated after a kill. */
export const CONCURRENCY = 5;

/** Opens a store whose events are sent to an `EventReceiver`. */
export async function openSender(dir: string, socketPath: string, fsync?: FileLogOptions['fsync']) {
  const socket = connect(socketPath);
  const waiting = new Map<string, (isRefused: boolean) => void>();
  createInterface({ input: socket }).on('line', (line) => {
    const { key, isRefused } = JSON.parse(line) as { readonly key: string; readonly isRefused: boolean };
    waiting.get(key)!(isRefused);
  });
  const send = async (sent: Sent) => {
    const answer = new Promise<boolean>((resolve) => void waiting.set(sent.key, resolve));
    socket.write(`${JSON.stringify(sent)}\n`);
    if (await answer) throw new Error('refused');
  };
  const sending = effects({
    name: 'sending',
    events,
    concurrency: CONCURRENCY,
    retry: { firstMs: 2 },
    on: { Numbered: async ({ stream, data: { n } }, { key }) => send({ key, stream, n }) },
  });
  const log = fileLog({
    ...(fsync !== undefined && { fsync }),
    dir,
    segmentBytes: 20_000,
    snapshotEvery: { batches: 40 },
    keep: { batches: 50 },
  });
  const store = await openStore({
    tables,
    events,
    effects: [sending],
    log,
    retain: { batches: 50 },
    environment: 'test',
  });
  return {
    /** Emits the next event, in one of four streams or in none. */
    emit: () =>
      store.transact((tx) => {
        const n = (tx.last.get('all')?.n ?? 0) + 1;
        tx.last.put({ id: 'all', n });
        tx.emit('Numbered', { n }, n % 5 === 0 ? {} : { stream: `s${n % 5}` });
      }),
    /** Sends what is due. Returns the number of events that were ever emitted. */
    finish: async () => {
      await store.effects.idle();
      // On a busy machine, four kills in a row can interrupt the same delivery, which parks it and blocks its stream.
      for (const { key, parked } of store.effects.parked()) {
        if (!parked?.error.includes('has crashed')) throw new Error(`a delivery is parked: ${parked?.error}`);
        await store.effects.retry(key);
      }
      await store.effects.idle();
      const n = store.now().last.get('all')?.n ?? 0;
      await store.close();
      socket.end();
      return n;
    },
  };
}
