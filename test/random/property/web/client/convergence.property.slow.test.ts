import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { runs } from '../../../../support/setup/runs.js';
import type { View } from '../../../../../src/entries/core.js';
import type { Query } from '../../../../../src/entries/query.js';
import {
  query,
  servedDesk,
  ticket,
  watch,
  type deskTables,
  type Link,
} from '../../../../support/servers/synced-desk.js';

const queries: readonly Query<unknown, View<typeof deskTables>>[] = [
  query('tickets', { where: { team: 'red' }, with: { comments: { limit: 1 } } }),
  query('tickets', { where: { team: { ne: 'private' } }, orderBy: { votes: 'desc' }, limit: 2 }),
  query('tickets', { where: { team: { ne: 'private' } }, groupBy: ['team'], measures: { votes: { sum: 'votes' } } }),
  query('tickets', { where: { team: 'red' }, select: ['votes'], with: { comments: { measures: { n: 'count' } } } }),
];

const step = fc.record({
  kind: fc.constantFrom(
    'vote',
    'vote',
    'move',
    'comment',
    'write',
    'disconnect',
    'reconnect',
    'lose',
    'watch',
    'pause',
  ),
  client: fc.nat(1),
  n: fc.integer({ min: 1, max: 4 }),
  team: fc.constantFrom('red', 'blue', 'private'),
  turns: fc.nat(30),
});

it('any interleaving of commands, batches and reconnects converges, and runs each command once', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const { store, handler, clientOf } = servedDesk();
      let losses = 0;
      const link: Link = async (path, send) => {
        const response = await send();
        if (path !== 'commands' || losses === 0) return response;
        losses--;
        throw new Error('the answer is lost');
      };
      const clients = ['ada', 'grace'].map((user) => clientOf(user, {}, link));
      const watched = clients.map((client) => ({
        client,
        query: queries[0]!,
        seen: watch(client.live(queries[0]!)),
      }));
      const running: Promise<unknown>[] = [];
      let votes = 0;
      for (const { kind, client: index, n, team, turns } of steps) {
        const [client, id] = [clients[index]!, `t${n}`];
        if (kind === 'vote')
          running.push(
            client.run('vote', id).then(
              () => votes++,
              () => {},
            ),
          );
        if (kind === 'move') running.push(client.run('move', { id, team }).catch(() => {}));
        if (kind === 'comment') running.push(client.run('comment', id).catch(() => {}));
        if (kind === 'write') store.transact((tx) => tx.tickets.put(ticket(n, team, tx.tickets.get(id)?.votes)));
        if (kind === 'disconnect' || kind === 'reconnect') client[kind]();
        if (kind === 'lose') losses = 1;
        if (kind === 'watch')
          watched.push({ client, query: queries[n % 4]!, seen: watch(client.live(queries[n % 4]!)) });
        if (kind === 'pause') await new Promise((resolve) => setTimeout(resolve));
        for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      }
      losses = 0;
      for (const client of clients) client.reconnect();
      await Promise.all(running);
      const expected = watched.map((one) => ({ value: store.read(one.query), isLoading: false }));
      await expect.poll(() => watched.map(({ seen }) => seen.last()), { interval: 1 }).toEqual(expected);
      expect(store.read((db) => [...db.tickets.scan()].reduce((sum, row) => sum + row.votes, 0))).toBe(votes);
      await Promise.all(clients.map((client) => client.close()));
      handler.close();
    }),
    { numRuns: runs(400) },
  );
});
