import { expect, it } from 'vitest';

import { query, servedDesk, watch, type Link } from '../support/synced-desk.js';

const all = query('tickets', { select: ['votes', 'note'] });
const offline: Link = () => Promise.reject(new Error('offline'));
const ignore = (): void => {};

/** A desk whose first tab has loaded all tickets. */
async function storedDesk(link?: Link) {
  const desk = servedDesk();
  const storage = crypto.randomUUID();
  const tabOf = (user = 'ada', own?: Link, more = {}) => {
    const client = desk.clientOf(user, { storage, ...more }, own);
    return { client, seen: watch(client.live(all)) };
  };
  const first = tabOf('ada', link);
  await expect.poll(() => first.seen.last().isLoading).toBe(false);
  // This resolves after the storage has been written to, so the tab has begun to write the state.
  await first.client.run('comment', 't1');
  return { ...desk, tabOf, first: first.client, votes: () => desk.store.now().tickets.get('t1')!.votes };
}

it('shows the stored rows and commands without a network, and a later tab sends the commands once', async () => {
  const { first, tabOf, votes } = await storedDesk();
  first.disconnect();
  for (const _ of [1, 2]) first.run('vote', 't1').catch(ignore);
  await first.close();
  const second = tabOf('ada', offline);
  await expect.poll(() => second.seen.last().value[0]?.votes).toBe(2);
  expect([second.seen.last().isLoading, second.client.status.waiting.length]).toEqual([false, 2]);
  await second.client.close();
  const third = tabOf();
  await expect.poll(() => [votes(), third.client.status.waiting.length]).toEqual([2, 0]);
  expect(await third.client.run('vote', 't1')).toBe(3);
  expect(third.seen.last().value[0]!.votes).toBe(3);
});

it('does not run a command again whose answer the closed tab never got', async () => {
  let isCut = false;
  const { first, tabOf, votes } = await storedDesk(async (path, send) => {
    const response = await send();
    return path === 'commands' && isCut ? new Promise(ignore) : response;
  });
  isCut = true;
  first.run('vote', 't1').catch(ignore);
  await expect.poll(votes).toBe(1);
  await first.close();
  const { client, seen } = tabOf();
  expect(await client.run('vote', 't2')).toBe(1);
  expect([votes(), Math.max(...seen.all.map(({ value }) => value[0]?.votes ?? 0))]).toEqual([1, 1]);
});

it('leaves the commands of an open tab alone, takes them over when it closes, and reports a refusal', async () => {
  const { first, tabOf, votes } = await storedDesk();
  first.disconnect();
  for (const id of ['t1', 'unknown']) first.run('vote', id).catch(ignore);
  const errors: unknown[] = [];
  const second = tabOf('ada', undefined, { onError: (error: unknown) => errors.push(error) });
  await second.client.run('vote', 't2');
  expect(votes()).toBe(0);
  await first.close();
  await expect.poll(() => [votes(), errors]).toMatchObject([1, [{ code: 'RowNotFound' }]]);
});

it('replaces the stored rows after an erasure, keeps users apart, and forgets at a logout', async () => {
  const { first, tabOf, store } = await storedDesk();
  await first.close();
  await store.erase({ table: 'tickets', key: 't1' });
  const second = tabOf();
  await second.client.run('vote', 't2');
  await second.client.close();
  const third = tabOf('ada', offline);
  await expect.poll(() => third.seen.last().value.map(({ votes }) => votes)).toEqual([1, 0]);
  await third.client.close({ forget: true });
  for (const { client, seen } of [tabOf('ada', offline), tabOf('grace', offline)]) {
    await expect.poll(() => client.status.connection).toBe('offline');
    expect(seen.last()).toEqual({ value: [], isLoading: true });
  }
});
