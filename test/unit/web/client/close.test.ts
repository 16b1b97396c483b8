import { setTimeout as sleep } from 'node:timers/promises';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { growingList } from '../../../../src/entries/client.js';
import { query, servedDesk, watch, type Link } from '../../../support/servers/synced-desk.js';

const CLOSED = { code: 'StoreClosed' };
const page = query('tickets', { limit: 1 });

/** An online client whose commands take the given way. */
async function online(link: (send: () => Promise<Response>) => Promise<Response>) {
  const { store, clientOf } = servedDesk();
  const route: Link = (path, send) => (path === 'commands' ? link(send) : send());
  const client = clientOf('ada', {}, route);
  await expect.poll(() => client.status.connection, { interval: 1 }).toBe('online');
  const vote = () => client.run('vote', 't1').catch((error: unknown) => error);
  return { client, vote, votes: () => store.now().tickets.get('t1')!.votes };
}

function useFakeTimers(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('a logout', () => {
  it('sends the waiting commands, also after a failed request, and takes no new ones', async () => {
    let failures = 1;
    const { client, vote, votes } = await online((send) =>
      failures-- > 0 ? Promise.reject(new Error('cut')) : sleep(10).then(send),
    );
    const outcomes = [vote(), vote()];
    const closing = [client.close({ forget: true }), client.close()];
    outcomes.push(vote());
    await Promise.all(closing);
    expect([votes(), client.status.connection]).toEqual([2, 'closed']);
    expect(await Promise.all(outcomes)).toMatchObject([1, 2, CLOSED]);
  });

  it('waits as long as the server answers, and then gives up', async () => {
    const held: (() => void)[] = [];
    const { client, vote, votes } = await online((send) =>
      new Promise<void>((resolve) => held.push(resolve)).then(send),
    );
    const first = vote();
    await expect.poll(() => held.length, { interval: 1 }).toBe(1);
    const second = vote();
    useFakeTimers();
    const closing = client.close({ forget: true });
    await vi.advanceTimersByTimeAsync(4000);
    held[0]!();
    while (held.length < 2) await vi.advanceTimersByTimeAsync(0);
    await vi.advanceTimersByTimeAsync(4000);
    expect(client.status.connection).toBe('online');
    await vi.advanceTimersByTimeAsync(2000);
    await closing;
    expect([await first, await second, votes()]).toMatchObject([1, CLOSED, 1]);
  });

  it('does not wait without a network', async () => {
    const client = servedDesk().clientOf('ada', {}, () => Promise.reject(new Error('offline')));
    const outcome = client.run('vote', 't1').catch((error: unknown) => error);
    await expect.poll(() => client.status.connection, { interval: 1 }).toBe('offline');
    useFakeTimers();
    await client.close({ forget: true });
    expect(await outcome).toMatchObject(CLOSED);
  });

  it('does not wait after the session has ended', async () => {
    const { client, vote } = await online(() => Promise.resolve(new Response('', { status: 401 })));
    useFakeTimers();
    const outcome = vote();
    await client.close({ forget: true });
    expect(await outcome).toMatchObject(CLOSED);
  });

  it('stops waiting when the page ends', async () => {
    const window = new EventTarget();
    vi.stubGlobal('addEventListener', window.addEventListener.bind(window));
    vi.stubGlobal('removeEventListener', window.removeEventListener.bind(window));
    onTestFinished(() => void vi.unstubAllGlobals());
    const { client, vote } = await online(() => new Promise(() => {}));
    useFakeTimers();
    const outcome = vote();
    const closing = client.close({ forget: true });
    window.dispatchEvent(new Event('pagehide'));
    await closing;
    expect(await outcome).toMatchObject(CLOSED);
  });
});

it('a closed client completes its open queries, and fails later ones', async () => {
  const { client } = await online((send) => send());
  const complete = vi.fn<() => void>();
  client.live(page).subscribe({ complete });
  await client.close();
  expect(complete).toHaveBeenCalledOnce();
  const later = [watch(client.live(page)), watch(growingList(client, page)), watch(client.history('tickets', 't1'))];
  expect(later.map(({ error }) => error)).toMatchObject([CLOSED, CLOSED, CLOSED]);
  expect(() => client.peek(page)).toThrow(expect.objectContaining(CLOSED));
  await expect(client.query(page)).rejects.toMatchObject(CLOSED);
});
