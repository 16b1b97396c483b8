/** Reads below the window in memory, while another process erases from the log or removes its beginning. */
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, event, openStore, projection, table } from '../../../../src/entries/index.js';
import type { BlockStore } from '../../../../src/storage/blocks/block-store.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { people: table(t.strict({ id: t.string, email: t.string, n: t.number }), { primaryKey: 'id' }) };
const Mail = t.strict({ to: t.string });
const personal = { table: 'people', key: () => 'ada-id', fields: { to: 'gone' }, from: { to: 'email' } } as const;
const events = { Sent: event(Mail, { personal }) };
const ADA = { table: 'people', key: 'ada-id' } as const;
const EMAIL = { fields: { email: 'gone' } };

async function open(medium: BlockMedium, options = {}, adapt?: (blocks: BlockStore) => void) {
  const connect = () => {
    const blocks = medium.openErasable();
    adapt?.(blocks);
    return Promise.resolve(blocks);
  };
  const log = sharedLog(connect, { name: 'test', writers: 'many' });
  const store = await openStore({ tables, events, log, keep: { batches: 2 }, retain: 'all', ...options });
  onTestFinished(() => store.close());
  return store;
}

type Store = Awaited<ReturnType<typeof open>>;

async function fill(store: Store) {
  for (let n = 1; n <= 20; n++) {
    await store.transact((tx) => {
      tx.people.put({ id: 'ada-id', email: 'ada@example.org', n });
      tx.emit('Sent', { to: 'ada@example.org' }, { stream: 'mail' });
    });
    if (n % 5 === 0) await store.saveSnapshot();
  }
}

const recipients = (sent: Iterable<{ readonly data: { readonly to: string } }>) =>
  Array.from(sent, ({ data }) => data.to);

async function firstFollowed(store: Store) {
  for await (const batch of store.follow({ from: 1 })) return batch.events[0]!.data.to;
  return undefined;
}

/** Changes the log in one process, and starts a read in another one while that gets no new blocks. */
async function readWhileBehind<A>(options: object, read: (store: Store) => Promise<A>, change = erase) {
  const medium = new BlockMedium();
  const first = await open(medium);
  await fill(first);
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  const late = await open(medium, options, (blocks) => {
    const follow = blocks.follow.bind(blocks);
    blocks.follow = async function* (from, signal) {
      await held;
      yield* follow(from, signal);
    };
  });
  await change(first);
  const [result] = await Promise.all([read(late), platform.wait(20).then(release)]);
  return result;
}

const erase = (store: Store): Promise<unknown> => store.erase(ADA, EMAIL);

describe('after an erasure that a process has yet to learn of', () => {
  it.each([false, true])('reads of the past wait for it, with readOnly: %s', async (readOnly) => {
    const emails = await readWhileBehind({ readOnly }, (store) =>
      Promise.all([
        store.asOf(2).then((view) => view.people.get('ada-id')?.email),
        store.history('people', 'ada-id').then(([first]) => first?.after?.email),
        Array.fromAsync(store.stream('mail').read()).then((sent) => recipients(sent)[0]),
        firstFollowed(store),
      ]),
    );
    expect(emails).toEqual(['gone', 'gone', 'gone', 'gone']);
  });

  it.each([false, true])(
    'a projection that is built from the log waits for it, with readOnly: %s',
    async (readOnly) => {
      const sent = projection({
        name: 'sent',
        version: 1,
        from: 'log',
        events,
        tables: { sent: table(Mail, { primaryKey: 'to' }) },
        on: { Sent: (tx, { data }) => void tx.sent.put(data) },
      });
      const follower = await readWhileBehind({ readOnly }, (store) => store.project(sent));
      await follower.waitFor(21);
      expect([...follower.now().sent.scan()]).toEqual([{ to: 'gone' }]);
    },
  );

  it('an undo is refused, so that it cannot bring back erased values', async () => {
    const undoing = readWhileBehind({}, (store) => store.undo(2, { compensate: () => undefined }));
    await expect(undoing).rejects.toMatchObject({ code: 'Conflict', message: expect.stringContaining('erased') });
  });

  it('a transaction that needs old events waits for it', async () => {
    const { result } = await readWhileBehind({}, (store) =>
      store.transactAsync((tx) => recipients(tx.stream('mail').read())),
    );
    expect(result).toEqual(Array(20).fill('gone'));
  });
});

it('rejects a read of the past after a restore that the process has yet to learn of', async () => {
  const restore = async (store: Store) => {
    const other = createStore({ tables, events });
    other.transact((tx) => tx.people.put({ id: 'bob-id', email: 'bob@example.org', n: 0 }));
    await store.restore(await other.snapshot().toBytes());
  };
  const reading = readWhileBehind({}, (store) => store.history('people', 'ada-id'), restore);
  await expect(reading).rejects.toMatchObject({ code: 'LineageChanged' });
});

describe('after another process has removed the oldest batches', () => {
  async function behind(options = {}) {
    const medium = new BlockMedium();
    const retain = { batches: 8 };
    const [first, second] = [await open(medium, { retain }), await open(medium, { retain, ...options })];
    await fill(first);
    await second.waitFor(20);
    expect(first.retainedFrom).toBe(13);
    return second;
  }

  it.each([false, true])('a whole history is refused, and the rest is read, with readOnly: %s', async (readOnly) => {
    const store = await behind({ readOnly });
    await expect(store.history('people', 'ada-id')).rejects.toMatchObject({ code: 'OffsetCompacted', floor: 13 });
    expect(await store.history('people', 'ada-id', { from: store.retainedFrom })).toHaveLength(8);
  });

  it('a batch that is left can be read', async () => {
    const store = await behind();
    expect((await store.asOf(13)).people.get('ada-id')?.n).toBe(13);
  });

  it('the error for a removed batch names the oldest one', async () => {
    await expect(firstFollowed(await behind())).rejects.toMatchObject({ code: 'OffsetCompacted', floor: 13 });
  });

  it('a transaction reads the events that are left', async () => {
    const store = await behind();
    const { result } = await store.transactAsync((tx) => [...tx.stream('mail').read({ from: 13 })].length);
    expect(result).toBe(8);
  });

  it('an erasure succeeds', async () => {
    expect((await (await behind()).erase(ADA, EMAIL)).batches).toHaveLength(8);
  });
});
