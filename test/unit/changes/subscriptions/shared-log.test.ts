import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';

import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { processesOn } from '../../../support/sharing/leased-consumers.js';
import { describeMessage, messagesOf, subscribe } from '../../../support/stores/subscribers.js';

const COPY = { name: 'copy', initial: true, tables: ['counters'] };
const BROKER = { name: 'broker', from: 1 };

function processes(takeoverMs: number) {
  const medium = new BlockMedium();
  return processesOn(() => Promise.resolve(medium.openErasable()), takeoverMs);
}

type Process = Awaited<ReturnType<ReturnType<typeof processes>>>;
const put = ({ store }: Process, name: string) => store.transact((tx) => tx.counters.put({ name, value: 1 }));

it('has one owner, whose successor continues without a load', async () => {
  const open = processes(600);
  const [a, b] = [await open(), await open()];
  await put(a, 'x');
  const first = subscribe(a.store, COPY);
  await first.gets('reset counters', 'rows x', 'loaded counters');
  const second = subscribe(b.store, COPY);
  await put(b, 'y');
  await first.gets('2: insert y');
  await a.store.close();
  await put(b, 'z');
  await second.gets('3: insert z');
  expect(first.end).toBe('complete');
});

it('accepts an `ack` after unsubscribing', async () => {
  const a = await processes(60_000)();
  for (const name of ['x', 'y']) await put(a, name);
  const message = await firstValueFrom(messagesOf(a.store, BROKER));
  await new Promise((resolve) => setTimeout(resolve, 10));
  message.ack();
  await subscribe(a.store, BROKER).gets('2: insert y');
});

it('fails at the first `ack` of an owner that was replaced, so that its waiting messages are dropped', async () => {
  const open = processes(300);
  const [a, b] = [await open(), await open()];
  for (const name of ['x', 'y']) await put(a, name);
  const first = subscribe(a.store, BROKER, { isHolding: true });
  await first.gets('1: insert x', '2: insert y');
  const resume = await a.pause();
  await subscribe(b.store, BROKER).gets('1: insert x', '2: insert y');
  first.messages[0]!.ack();
  expect(first.end).toMatchObject({ code: 'LeaseLost', reason: 'LeaseLost' });
  resume();
});

it('loads again after an erasure by another process, without its values', async () => {
  const open = processes(60_000);
  const [a, b] = [await open(), await open()];
  for (const name of ['ada lovelace', 'y']) await put(b, name);
  await a.store.sync();
  const one = subscribe(a.store, COPY);
  await one.gets('reset counters', 'rows ada lovelace,y', 'loaded counters');
  await b.store.erase({ table: 'counters', key: 'ada lovelace' });
  await expect.poll(() => one.messages.slice(3).map(describeMessage)).toContain('loaded counters');
  expect([...one.copy.keys()]).toEqual(['counters y']);
  expect(JSON.stringify(one.messages.slice(3))).not.toContain('lovelace');
});

it('resumes with batches that the shared log has retained, although they are not in memory', async () => {
  const open = processes(60_000);
  const a = await open();
  await put(a, 'x');
  await subscribe(a.store, COPY).gets('reset counters', 'rows x', 'loaded counters');
  await subscribe(a.store, BROKER).gets('1: insert x');
  await a.store.close();
  const b = await open();
  for (const name of ['y', 'z', 'w']) await put(b, name);
  await b.store.saveSnapshot();
  expect(b.store.head - b.store.stats().log.batches + 1).toBe(3);
  for (const options of [COPY, BROKER])
    await subscribe(b.store, options).gets('2: insert y', '3: insert z', '4: insert w');
});

it('loads the rows again if a former owner handles a message after another has taken over', async () => {
  const open = processes(300);
  const [a, b] = [await open(), await open()];
  const first = subscribe(a.store, COPY);
  await first.gets('reset counters', 'loaded counters');
  first.isHolding = true;
  await put(a, 'x');
  await first.gets('1: insert x');
  first.unsubscribe();
  const second = subscribe(b.store, COPY);
  await second.gets('1: insert x');
  first.resume();
  await second.gets('reset counters', 'rows x', 'loaded counters');
});
