// What named consumers do on every shared log.
import { expect, it, onTestFinished, vi } from 'vitest';

import { listConsumers } from '../../../src/entries/control.js';
import { openStore } from '../../../src/entries/index.js';
import { sharedLog, type BlockStore } from '../../../src/entries/log-shared.js';
import { platform } from '../../../src/platform/platform.js';
import { readNamed } from '../stores/named-reader.js';
import type { Subscribable } from '../stores/subscribers.js';
import { tables } from './counters.js';

/** Connects to the log with a name. */
export type Connect = (name: string) => Promise<BlockStore>;

/** The lease of an owner that a busy machine must not make look silent, in ms. */
const PATIENT_MS = 1200;

export const MAILER = { name: 'mailer', from: 1 } as const;

/** Stores a consumer that has acknowledged nothing. */
export async function register(store: Subscribable, options: object): Promise<void> {
  readNamed(store, options).stop();
  await listConsumers(store as never);
}

/** Returns a function that opens one more process on a new log. */
export function processesOn(connect: Connect, usualMs: number) {
  const name = platform.lineage();
  return async (options: object = {}, takeoverMs = usualMs) => {
    const blocks = await connect(name);
    const log = sharedLog(() => Promise.resolve(blocks), { name, writers: 'many', takeoverMs });
    const history = { keep: { batches: 2 }, retain: { batches: 2 } };
    const store = await openStore({ tables, log, environment: 'test', ...history, ...options });
    onTestFinished(() => store.close());
    const write = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++)
        await store.transact((tx) => void tx.counters.put({ name: platform.lineage(), value: i }));
    };
    /** Writes 6 batches, and removes all that the log need not keep. */
    const compact = async (): Promise<void> => {
      for (let i = 0; i < 3; i++) await write(2).then(() => store.saveSnapshot());
    };
    return { store, blocks, write, compact, pause: () => pause(blocks) };
  };
}

/** Resolves when a write of positions is held up on its way, with a function that lets it arrive. */
function pause(blocks: BlockStore): Promise<() => void> {
  const putIf = blocks.putIf!.bind(blocks);
  return new Promise((onPaused) => {
    blocks.putIf = async (...given) => {
      blocks.putIf = putIf;
      await new Promise<void>((resume) => onPaused(resume));
      return putIf(...given);
    };
  });
}

/** @param takeoverMs for the tests that wait for it */
export function testLeasedConsumers(connect: Connect, takeoverMs: number): void {
  testHandover(connect, takeoverMs);
  testPauses(connect, takeoverMs);
  testHolding(connect);
}

function testHandover(connect: Connect, takeoverMs: number): void {
  it('stores one of several values that expect the same one', async () => {
    const name = platform.lineage();
    const stores = [await connect(name), await connect(name)];
    for (const store of stores) onTestFinished(() => store.close());
    for (const round of [1, 2, 3]) {
      const expected = await stores[0]!.get('a');
      const won = await Promise.all(stores.map((store, i) => store.putIf!('a', Uint8Array.of(round, i), expected)));
      expect(won.filter(Boolean)).toHaveLength(1);
      expect(await stores[1]!.get('a')).toEqual(Uint8Array.of(round, won.indexOf(true)));
    }
  });

  it('lets a second process wait, and continue where the first has closed', async () => {
    const open = processesOn(connect, takeoverMs);
    const [a, b] = [await open({}, 60_000), await open()];
    await a.write(5);
    const first = readNamed(a.store, MAILER);
    expect(await first.take(1)).toEqual([1]);
    const second = readNamed(b.store, MAILER).take(3);
    expect(await readNamed(b.store, { ...MAILER, name: "other's/名" }).take(1)).toEqual([1]);
    expect(await first.take(2)).toEqual([2, 3]);
    first.stop();
    await a.store.close();
    expect(await second).toEqual([3, 4, 5]);
  });

  it('removes a name only if no process runs it', async () => {
    const open = processesOn(connect, takeoverMs);
    const [a, b] = [await open({}, PATIENT_MS), await open()];
    await a.write(1);
    const loop = readNamed(a.store, MAILER);
    await loop.next();
    await expect(a.store.removeConsumer('mailer')).rejects.toThrow('is following already');
    await expect(b.store.removeConsumer('mailer')).rejects.toThrow('is following in another process');
    loop.stop();
    await b.store.removeConsumer('mailer');
    await expect(a.store.removeConsumer('mailer')).rejects.toThrow('there is no consumer');
  });
}

function testPauses(connect: Connect, takeoverMs: number): void {
  async function withPausedOwner(successorMs = takeoverMs) {
    const open = processesOn(connect, takeoverMs);
    const [a, b] = [await open(), await open({}, successorMs)];
    await a.write(6);
    const loop = readNamed(a.store, MAILER);
    await loop.take(2);
    await vi.waitFor(() => expect(b.store.consumers()).toMatchObject([{ offset: 1 }]), { interval: 5, timeout: 9000 });
    return { open, a, b, loop, resume: await a.pause() };
  }

  it('takes over from a paused owner, which neither gets a batch nor moves the position', async () => {
    const { b, loop, resume } = await withPausedOwner();
    const second = readNamed(b.store, MAILER);
    expect(await second.take(4)).toEqual([2, 3, 4, 5]);
    const later = loop.take(2);
    second.stop();
    resume();
    expect(await later).toEqual([5, 6]);
  });

  it('does not let a former owner remove the name', async () => {
    const { a, b, loop, resume } = await withPausedOwner(PATIENT_MS);
    loop.stop();
    const removing = a.store.removeConsumer('mailer');
    const second = readNamed(b.store, MAILER);
    await second.next();
    resume();
    await expect(removing).rejects.toThrow('is following in another process');
    expect(await second.take(1)).toEqual([3]);
  });

  it('removes the name of a silent owner, which does not bring it back', async () => {
    const { open, a, b, loop, resume } = await withPausedOwner();
    await b.store.removeConsumer('mailer');
    resume();
    await expect(loop.next()).rejects.toThrow('was removed');
    await a.store.close();
    expect((await open()).store.consumers()).toEqual([]);
  });
}

function testHolding(connect: Connect): void {
  it('keeps unread batches when another process compacts, until they are read', async () => {
    const open = processesOn(connect, 60_000);
    const [a, b] = [await open(), await open()];
    await register(a.store, MAILER);
    await a.store.close();
    await b.compact();
    expect(b.store.holders()).toMatchObject([{ label: 'the consumer mailer', offset: 0 }]);
    const { store } = await open();
    const loop = readNamed(store, MAILER);
    expect(await loop.take(6)).toEqual([1, 2, 3, 4, 5, 6]);
    loop.stop();
    await listConsumers(store);
    await b.compact();
    expect(() => b.store.follow({ from: 5 })).toThrow('the oldest readable batch is 6');
  });

  it.each([{ bytes: 10 }, { ageMs: 1500 }])('releases the batches beyond a holdLimit of %o', async (holdLimit) => {
    const open = processesOn(connect, 60_000);
    let now = Date.now();
    const [a, b] = [await open(), await open({ clock: () => (now += 1000) })];
    await register(a.store, { ...MAILER, holdLimit });
    await b.compact();
    const { store } = await open();
    expect(store.consumers()).toMatchObject([{ status: 'released' }]);
    await expect(readNamed(store, MAILER).next()).rejects.toMatchObject({ code: 'OffsetCompacted', holder: 'mailer' });
  });
}
