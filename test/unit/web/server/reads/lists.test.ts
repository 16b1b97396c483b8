import { describe, expect, it } from 'vitest';

import { deskStore, servedDesk, ticket } from '../../../../support/servers/served-desk.js';

describe('a served list', () => {
  it('uses only visible related rows for its order and in its cursor', async () => {
    const store = deskStore();
    const { ask } = servedDesk({}, store).as('ada');
    const mostNoted = { from: 'tickets', select: ['id'], orderBy: { 'notes.$count': 'desc' }, limit: 1 };
    store.transact((tx) => tx.notes.insert({ id: 1, ticket: 1, author: 'ada', shared: false }));
    const { result, next } = await ask(mostNoted);
    store.transact((tx) =>
      [2, 3, 4].map((id) => tx.notes.insert({ id, ticket: id % 2 ? 1 : 2, author: 'bob', shared: false })),
    );
    expect(result).toEqual([{ id: 1 }]);
    expect(await ask(mostNoted)).toMatchObject({ result, next });
  });

  it.each([{ orderBy: { 'project.budget': 'asc' } }, { where: { 'project.budget': 100 } }])(
    'cannot use a hidden field of a related row: %j',
    async (options) => {
      const { ask } = servedDesk().as('ada');
      expect(await ask({ from: 'tickets', ...options })).toMatchObject({ status: 403, path: 'projects.budget' });
    },
  );

  it('has a total from indexes also in the past, if the rule allows all rows', async () => {
    const store = deskStore();
    const { offset: at } = store.transact((tx) =>
      Array.from({ length: 30 }, (_, i) => tx.tickets.insert(ticket(10 + i))),
    );
    const n = store.now().tickets.size;
    store.transact((tx) => tx.tickets.delete(10));
    const { ask } = servedDesk(
      { access: { tickets: { read: true, past: true } }, limits: { workPerQuery: 20 } },
      store,
    ).as('ada');
    expect(await ask({ from: 'tickets', measures: { n: 'count' } }, at)).toMatchObject({ result: { n } });
  });

  it('charges rows that `offset` skips to workPerQuery', async () => {
    const store = deskStore();
    store.transact((tx) => Array.from({ length: 30 }, (_, i) => tx.tickets.insert(ticket(10 + i))));
    const { ask } = servedDesk(
      { access: { tickets: { read: true, past: true } }, limits: { workPerQuery: 20 } },
      store,
    ).as('ada');
    expect(await ask({ from: 'tickets', offset: 3, limit: 1 })).toMatchObject({ result: [{ id: 10 }] });
    expect(await ask({ from: 'tickets', offset: 25, limit: 1 })).toMatchObject({ limit: { name: 'workPerQuery' } });
  });
});
