import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createFsm } from '../../../../src/entries/fsm.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { openStore } from '../../../../src/entries/index.js';
import { serve } from '../../../../src/entries/server.js';
import { Scheduler } from '../../../../src/web/server/resources/scheduler.js';
import { watchContexts, withoutContext } from '../../../support/async/contexts.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { useSteppingClock } from '../../../support/servers/scheduling.js';
import { authenticate, bankTables, poster, servedTables } from '../../../support/servers/served-bank.js';
import { servedDesk } from '../../../support/servers/served-desk.js';
import { query, servedDesk as syncedDesk } from '../../../support/servers/synced-desk.js';

const noting = (note: (callback: string) => void) => ({
  note: commandOn(bankTables)(t.string, (_, id) => note(id), { allow: true }),
});

describe('the async context', () => {
  it('of a command is that of its request, also when it waits for a turn or shares a sync', async () => {
    const { request, seen, note } = watchContexts();
    await using store = await openStore({ tables: servedTables, log: new MemoryMedium().plan() });
    const handler = serve(store, { authenticate, commands: noting(note) });
    onTestFinished(() => handler.close());
    useSteppingClock(() => 3);
    const send = (input: string) =>
      poster(handler)({ commands: [1, 2, 3].map((n) => ({ id: input + n, name: 'note', input })) });
    await Promise.all(['A', 'B', 'C'].map((id) => request.run(id, send, id)));
    expect(store.head).toBe(9);
    expect(seen).toEqual({ A: ['A'], B: ['B'], C: ['C'] });
  });

  it('of an access rule is never that of another request', async () => {
    const { request, seen, note } = watchContexts();
    const rule = ({ id }: { id: string }): boolean => {
      note(id);
      return true;
    };
    const { store, as } = servedDesk({ access: { tickets: { read: rule } }, events: { Noted: rule } });
    const users = ['ada', 'bob'];
    const read = async (user: string) => {
      await as(user).ask({ table: 'tickets' });
      await as(user).sync([{ table: 'tickets' }]);
      return as(user).follow('events?from=2');
    };
    const streams = await Promise.all(users.map((user) => request.run(user, read, user)));
    request.run('writer', () => store.transact((tx) => tx.emit('Noted', { to: 'everybody' })));
    for (const stream of streams)
      await expect.poll(async () => JSON.stringify(await stream.next())).toContain('everybody');
    for (const user of users) expect([user, 'none']).toEqual(expect.arrayContaining(seen[user]!));
  });

  it('of the request that wakes the scheduler does not reach the jobs of readers', async () => {
    const { request, seen, note } = watchContexts();
    const scheduler = new Scheduler();
    await Promise.all(['A', 'B'].map((id) => request.run(id, () => scheduler.defer(() => note(id)))));
    expect(seen).toEqual(withoutContext('A', 'B'));
  });

  it('of the host does not reach the commands of a state machine', () => {
    const { request, seen, note } = watchContexts();
    using fsm = createFsm({ tables: bankTables, commands: noting(note) });
    const entry = (index: number, id: string) => ({ index, term: 1, data: fsm.encode('note', id) });
    request.run('host', () => [fsm.apply(entry(1, 'A')), fsm.applyBatch([entry(2, 'B')])]);
    expect(seen).toEqual(withoutContext('A', 'B'));
  });

  it('of one caller does not reach the requests and subscribers of a client', async () => {
    const { request, seen, note } = watchContexts();
    const headers = () => {
      note('headers');
      return { 'x-user': 'ada' };
    };
    const client = request.run('opener', () => syncedDesk().clientOf('ada', { headers }));
    client.live(query('comments', {})).subscribe(() => note('live'));
    client.statusChanges().subscribe(() => note('status'));
    await Promise.all(['A', 'B'].map((id) => request.run(id, () => client.run('comment', 't1'))));
    expect(seen).toEqual(withoutContext('headers', 'live', 'status'));
  });
});
