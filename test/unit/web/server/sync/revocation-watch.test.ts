import { describe, expect, it } from 'vitest';

import { watchJobs } from '../../../../support/servers/scheduling.js';
import { deskAccess, servedDesk, ticket } from '../../../../support/servers/served-desk.js';

type Write = Parameters<ReturnType<typeof servedDesk>['store']['transact']>[0];

const NOTE = { id: 1, ticket: 1, author: 'bob', shared: true };
const UNLESS_SHARED = { ...deskAccess, tickets: { read: { $hasNo: { notes: { shared: true } } } } };

describe('a sync stream with histories', () => {
  it.each<[string, object, Write, boolean]>([
    ['the removal of the user', deskAccess, (tx) => tx.members.delete(['a', 'ada']), true],
    ["the deletion of the user's project", deskAccess, (tx) => tx.projects.delete('a'), true],
    ['a row that denies access', UNLESS_SHARED, (tx) => tx.notes.insert(NOTE), true],
    [
      'more changes than it tests',
      deskAccess,
      (tx) => Array.from({ length: 300 }, (_, i) => tx.members.insert({ project: 'b', user: `u${i}` })),
      true,
    ],
    ['the removal of another user', deskAccess, (tx) => tx.members.delete(['a', 'boss']), false],
    ['the deletion of another project', deskAccess, (tx) => tx.projects.delete('b'), false],
    ['a field that the rule ignores', deskAccess, (tx) => tx.projects.update('a', { budget: 1 }), false],
    ['a row that denies nothing', UNLESS_SHARED, (tx) => tx.notes.insert({ ...NOTE, shared: false }), false],
  ])('decides whether to report %s', async (_, access, write, isReported) => {
    const jobsDone = watchJobs();
    const { store, as } = servedDesk({ access });
    const subscriptions = [{ from: 'tickets', where: { id: 9 } }];
    const mirror = await as('ada').sync(subscriptions, undefined, { histories: ['tickets', 'unknown'] });
    expect(await mirror.next()).toMatchObject({ type: 'state', revokedAt: 1 });
    store.transact((tx) => void write(tx));
    await jobsDone();
    store.transact((tx) => [tx.projects.put({ id: 'c', budget: 0 }), tx.members.put({ project: 'c', user: 'ada' })]);
    store.transact((tx) => tx.tickets.insert(ticket(9, 'c')));
    expect((await mirror.next()).revokedAt).toBe(isReported ? 2 : undefined);
  });

  it('refuses anything but a list of names', async () => {
    const response = await servedDesk().as('ada').post('sync', { subscriptions: [], histories: 'tickets' });
    expect(await response.json()).toMatchObject({ status: 400, path: 'histories' });
  });
});
