import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { event, openStore, table, type Transaction } from '../../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';

const tables = { people: table(t.strict({ id: t.string }), { primaryKey: 'id' }), ...sessionTables() };
const events = {
  Said: event(t.strict({ by: t.string, text: t.string }), {
    personal: { table: 'people', key: 'by', fields: { text: '-' } },
  }),
};
type Tx = Transaction<typeof tables, typeof events>;

const say = (tx: Tx, stream: string, text: string) => void tx.emit('Said', { by: 'ada', text }, { stream });
const textOf = vi.fn((tx: Tx, stream: string) =>
  Array.from(tx.stream(stream).read(), ({ data }) => data.text).join(''),
);

const command = commandOn(tables, events).forUser();
const commands = {
  append: command(
    t.string,
    (tx, stream) => {
      say(tx, stream, '+');
      return textOf(tx, stream);
    },
    { allow: true },
  ),
  emit: command(t.string, (tx, stream) => say(tx, stream, '!'), { allow: true }),
  both: command(t.string, (tx) => textOf(tx, 'a') + textOf(tx, 'b'), { allow: true }),
  floor: command(t.string, (tx, stream) => tx.stream(stream).floor, { allow: true }),
  reject: command(
    t.string,
    (tx, stream) => {
      throw new Rejection(textOf(tx, stream), 'as asked');
    },
    { allow: true },
  ),
  catching: command(
    t.string,
    (tx, reaction) => {
      try {
        return textOf(tx, 'a');
      } catch {
        if (reaction === 'reject') throw new Rejection('Unreadable', 'the stream cannot be read');
        return 'guessed';
      }
    },
    { allow: true },
  ),
};
type Sent = readonly [name: keyof typeof commands, input: string];

async function open(medium: BlockMedium, options: object = {}, limits: object = {}) {
  const blocks = medium.openErasable();
  const read = blocks.read.bind(blocks);
  let interruption: (() => unknown) | undefined;
  blocks.read = async function* (from, to) {
    // An append checks the newest block.
    if (from >= medium.last) return yield* read(from, to);
    const found = [];
    for await (const block of read(from, to)) found.push(block);
    const interrupt = interruption;
    interruption = undefined;
    await interrupt?.();
    yield* found;
  };
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', ...options });
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const store = await openStore({ tables, events, log, keep: { batches: 3 }, retain: 'all', onError });
  const authenticate = () => ({ user: { id: 'u' } });
  // With `hideInResults`, a request keeps new batches in memory until it is answered.
  const handler = serve(store, { commands, limits, onError, authenticate, hideInResults: false });
  onTestFinished(() => {
    handler.close();
    return store.close();
  });

  /** The value or the code of each command, or the status of a request that fails. */
  async function send(client: string, ...sent: readonly Sent[]): Promise<unknown> {
    const list = sent.map(([name, input], i) => ({ sequence: i + 1, name, input }));
    const body = JSON.stringify({ client, confirmed: 0, commands: list });
    const headers = { 'content-type': 'application/json' };
    const response = await handler(new Request('http://localhost/commands', { method: 'POST', headers, body }));
    const { outcomes } = (await response.json()) as { outcomes?: { value?: unknown; code?: string }[] };
    return outcomes?.map(({ value, code }) => code ?? value) ?? response.status;
  }

  async function write(stream: string, texts: Iterable<string>): Promise<void> {
    for (const text of texts) await store.transact((tx) => say(tx, stream, text));
  }

  /** Runs work when the database has next read blocks, before the store gets them. */
  const duringLoad = (work: () => unknown) => void (interruption = work);
  return { store, handler, errors, send, write, duringLoad };
}

async function withOldStreams(options?: object, limits?: object) {
  const medium = new BlockMedium();
  const served = await open(medium, options, limits);
  await served.write('a', '12');
  await served.write('b', '34');
  await served.write('other', '.....');
  return { ...served, medium };
}

describe('a served command on a shared log, whose events are not in memory,', () => {
  it.each<[string, Sent, unknown]>([
    ['reads them with its own', ['append', 'a'], '12+'],
    ['reads several streams', ['both', ''], '1234'],
    ['sees the floor of the log', ['floor', 'a'], 1],
    ['can be rejected for them', ['reject', 'a'], '12'],
    ['gets them although it catches the error', ['catching', 'return'], '12'],
    ['gets them although it replaces the error', ['catching', 'reject'], '12'],
  ])('%s, in one batch', async (_, sent, expected) => {
    const { store, send, errors } = await withOldStreams();
    const { head } = store;
    expect(await send('c', sent)).toEqual([expected]);
    expect([store.head, errors]).toEqual([head + 1, []]);
  });

  it('keeps its place in its queue, while other clients go on', async () => {
    const { send, duringLoad } = await withOldStreams();
    duringLoad(() => send('other', ['emit', 'a']));
    const answer = await send('c', ['append', 'a'], ['emit', 'b'], ['append', 'b'], ['append', 'a']);
    expect(answer).toEqual(['12!+', undefined, '34!+', '12!++']);
  });

  it('runs once if it is sent twice', async () => {
    const { send } = await withOldStreams();
    expect(await Promise.all([send('c', ['append', 'a']), send('c', ['append', 'a'])])).toEqual([['12+'], ['12+']]);
  });

  it('runs although new events fill the memory during each load', async () => {
    const { store, send, write, duringLoad } = await withOldStreams();
    const overtake = async () => {
      await write('a', 'vwxyz');
      if (store.head < 100) duringLoad(overtake);
    };
    duringLoad(overtake);
    textOf.mockClear();
    expect(await send('c', ['append', 'a'])).toEqual([expect.stringMatching(/^12(vwxyz){2,}\+$/)]);
    expect(textOf).toHaveBeenCalledTimes(3);
    expect(store.holders().filter(({ label }) => label.includes('loads'))).toEqual([]);
  });

  it('sees no value that is erased while its events load, even in a stream that is already cached', async () => {
    const { store, send, duringLoad } = await withOldStreams();
    // The store keeps this stream, so only the second one is read from the database.
    await Array.fromAsync(store.stream('a').read());
    duringLoad(() => store.erase({ table: 'people', key: 'ada' }));
    expect(await send('c', ['both', ''])).toEqual(['----']);
  });

  it('sees no old events if the store is restored during a load', async () => {
    const { store, send, duringLoad } = await withOldStreams();
    const empty = await (await open(new BlockMedium())).store.snapshot().toBytes();
    await Array.fromAsync(store.stream('a').read());
    duringLoad(() => store.restore(empty));
    expect(await send('c', ['both', ''])).toEqual(['']);
  });

  it('is rejected if those events were compacted', async () => {
    const { store, send } = await withOldStreams();
    store.compact(3);
    expect(await send('c', ['append', 'a'], ['append', 'b'])).toEqual(['OffsetCompacted', '34+']);
  });

  it('has no outcome if the database fails, and neither have the commands after it', async () => {
    const { store, send, duringLoad, errors } = await withOldStreams();
    const { head } = store;
    duringLoad(() => Promise.reject(new Error('connection lost')));
    expect(await send('c', ['append', 'a'], ['emit', 'a'])).toBe(503);
    expect([store.head, errors.length]).toEqual([head, 1]);
    expect(await send('c', ['append', 'a'], ['emit', 'a'])).toEqual(['12+', undefined]);
  });

  it('does not wait for the database when the server closes', async () => {
    const { store, handler, send, duringLoad } = await withOldStreams();
    duringLoad(() => {
      handler.close();
      return answer;
    });
    const answer = send('c', ['append', 'a']);
    expect([await answer, store.stream('a').head]).toEqual([503, 2]);
  });

  it('is answered with Aborted, and reports no error, if its caller disconnects', async () => {
    const { handler, duringLoad, errors } = await withOldStreams();
    const caller = new AbortController();
    duringLoad(() => caller.abort());
    const request = new Request('http://localhost/commands', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ id: 'c', name: 'append', input: 'a' }),
      signal: caller.signal,
    });
    expect([await (await handler(request)).json(), errors]).toMatchObject([{ status: 503, code: 'Aborted' }, []]);
  });

  it('counts the loaded events toward memoryPerUser until it has run', async () => {
    const { store, send, write } = await withOldStreams({}, { memoryPerUser: 100_000 });
    for (const stream of ['a', 'b']) await write(stream, ['x'.repeat(60_000)]);
    const { head } = store;
    expect([await send('c', ['both', '']), store.head]).toEqual([413, head]);
    for (const stream of ['a', 'b']) expect(await send(stream, ['floor', stream])).toEqual([1]);
  });

  it('sees the events of all writers', async () => {
    const first = await withOldStreams({ writers: 'many' });
    const second = await open(first.medium, { writers: 'many' });
    const five = Array.from({ length: 5 }, (): Sent => ['append', 'a']);
    const answers = await Promise.all([first.send('c', ...five), second.send('d', ...five)]);
    expect(new Set(answers.flat())).toEqual(new Set(Array.from({ length: 10 }, (_, i) => `12${'+'.repeat(i + 1)}`)));
  });
});
