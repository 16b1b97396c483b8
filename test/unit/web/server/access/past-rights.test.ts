import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { count, groupBy } from '../../../../../src/entries/folds.js';
import { createStore, openStore, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { serve } from '../../../../../src/entries/server.js';
import { platform } from '../../../../../src/platform/platform.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf, deskStore, seen, servedDesk, ticket } from '../../../../support/servers/served-desk.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

type Desk = ReturnType<typeof servedDesk>;

const NOTE = { id: 1, ticket: 1, author: 'ada', shared: true };
const UNLESS_SECRET = { notes: { read: { $hasNo: { ticket: { title: 'secret' } } }, past: true } };

/** The offsets at which a user's queries find a row, and those of its history. */
async function pastOf({ store, as }: Desk, user: string, from: string, id: number | string) {
  const states = [];
  for (let at = 1; at <= store.head; at++)
    if ((await as(user).ask({ from, where: { id } }, at)).result.length > 0) states.push(at);
  const { changes } = await as(user).read(`tables/${from}/history?key=${id}`);
  return { states, changes: changes.map(({ position }: never) => position['offset']) };
}

const NOTHING = { states: [], changes: [] };

describe('a delete', () => {
  it.each([
    ['secret', NOTHING],
    ['public', { states: [2], changes: [2, 3] }],
  ])('of a %s ticket leaves its notes as visible as they were', async (title, expected) => {
    const desk = servedDesk({ access: UNLESS_SECRET }, deskStore({}, title));
    desk.store.transact((tx) => tx.notes.insert(NOTE));
    desk.store.transact((tx) => tx.tickets.delete(1));
    expect(await pastOf(desk, 'ada', 'notes', 1)).toEqual(expected);
  });

  it('does not reveal the past of a row that had become hidden', async () => {
    const desk = servedDesk();
    desk.store.transact((tx) => tx.tickets.update(1, { project: 'b' }));
    desk.store.transact((tx) => tx.tickets.delete(1));
    expect(await pastOf(desk, 'ada', 'tickets', 1)).toEqual(NOTHING);
    expect(await pastOf(desk, 'bob', 'tickets', 1)).toEqual({ states: [2], changes: [2, 3] });
  });

  it('of a row that hides another by $hasNo reveals only later states, while an update reveals all', async () => {
    const desk = servedDesk({ access: { tickets: { read: { $hasNo: { notes: { shared: true } } }, past: true } } });
    desk.store.transact((tx) => [1, 2].map((id) => tx.notes.insert({ ...NOTE, id, ticket: id })));
    desk.store.transact((tx) => [tx.notes.delete(1), tx.notes.update(2, { shared: false })]);
    expect(await pastOf(desk, 'ada', 'tickets', 1)).toEqual({ states: [3], changes: [] });
    expect(await pastOf(desk, 'ada', 'tickets', 2)).toEqual({ states: [1, 2, 3], changes: [1] });
  });
});

it('an erasure that sets a reference to null reveals nothing that the erased row has hidden', async () => {
  const tickets = table(t.strict({ id: t.number, isSecret: t.boolean }), { primaryKey: 'id' });
  const notes = table(t.strict({ id: t.number, ticket: t.union([t.number, t.null]) }), {
    primaryKey: 'id',
    references: { ticket: { fields: ['ticket'], to: () => tickets, onDelete: 'setNull' } },
  });
  const store = createStore({ tables: { tickets, notes } });
  store.transact((tx) => [tx.tickets.insert({ id: 1, isSecret: true }), tx.notes.insert({ id: 1, ticket: 1 })]);
  store.transact((tx) => tx.notes.delete(1));
  await eraseAsAdvised(store, { table: 'tickets', key: 1 });
  store.transact((tx) => tx.notes.insert({ id: 2, ticket: null }));
  store.transact((tx) => tx.notes.delete(2));
  const handler = serve(store, {
    authenticate,
    access: { notes: { read: { $hasNo: { ticket: { isSecret: true } } }, past: true } },
  });
  const desk = { store, as: (user: string) => callerOf(handler, user) } as unknown as Desk;
  expect(await pastOf(desk, 'ada', 'notes', 1)).toEqual(NOTHING);
  expect(await pastOf(desk, 'ada', 'notes', 2)).toEqual({ states: [4], changes: [4, 5] });
});

describe('a row that hides other rows through a $hasNo rule', () => {
  const topics = table(t.strict({ id: t.number, slug: t.string, owner: t.string }), {
    primaryKey: 'id',
    indexes: { slug: { on: ['slug'], unique: true } },
  });
  const notes = table(t.strict({ id: t.number, slug: t.string }), { primaryKey: 'id' });
  const locks = groupBy({ name: 'locks', of: { topics }, by: ['slug', 'owner'], measures: { n: count() } });

  function lockedDesk(lockedBy: 'topics' | 'locks') {
    const store = createStore({ tables: { topics, notes }, projections: [locks] });
    store.transact((tx) => [
      tx.topics.insert({ id: 1, slug: 'secret', owner: 'bob@example.org' }),
      tx.notes.insert({ id: 1, slug: 'secret' }),
    ]);
    store.transact((tx) => tx.notes.delete(1));
    const relations = { notes: { lock: { table: lockedBy, on: { slug: 'slug' } } } };
    const handler = serve(store, {
      authenticate,
      relations,
      access: { notes: { read: { $hasNo: { lock: true } }, past: true } },
    } as never);
    return {
      store,
      pastOfNote: () => pastOf({ store, as: (user: string) => callerOf(handler, user) } as never, 'ada', 'notes', 1),
    };
  }

  it('still hides the history of those rows after its own unique key is changed or erased', async () => {
    const { store, pastOfNote } = lockedDesk('topics');
    store.transact((tx) => tx.topics.update(1, { slug: 'other' }));
    expect(await pastOfNote()).toEqual(NOTHING);
    await eraseAsAdvised(store, { table: 'topics', key: 1 }, { fields: { slug: 'erased' } });
    expect(await pastOfNote()).toEqual(NOTHING);
  });

  it.each([
    ['table', undefined],
    ['field', { owner: 'erased' }],
  ])('goes on hiding their past if it is erased, and a release renames its %s', async (renamed, fields) => {
    const dir = testFolder();
    const first = await openStore({ tables: { topics, notes }, log: fileLog({ dir }) });
    await first.transact((tx) => [
      tx.topics.insert({ id: 1, slug: 'secret', owner: 'bob' }),
      tx.notes.insert({ id: 1, slug: 'secret' }),
    ]);
    await first.transact((tx) => tx.notes.delete(1));
    await eraseAsAdvised(first, { table: 'topics', key: 1 }, fields && { fields });
    await first.close();
    const [name, field] = renamed === 'table' ? ['subjects', 'owner'] : ['topics', 'keeper'];
    const aliases = renamed === 'table' ? { aliases: ['topics'] } : { fields: { keeper: { aliases: ['owner'] } } };
    const now = table(t.strict({ id: t.number, slug: t.string, [field]: t.string }), {
      primaryKey: 'id',
      ...aliases,
    });
    await using store = await openStore({ tables: { [name]: now, notes }, log: fileLog({ dir }) });
    const relations = { notes: { lock: { table: name, on: { slug: 'slug' } } } } as const;
    const handler = serve(store, {
      authenticate,
      relations,
      access: { notes: { read: { $hasNo: { lock: { [field]: 'bob' } } }, past: true } },
    });
    expect(await pastOf({ store, as: (user: string) => callerOf(handler, user) } as never, 'ada', 'notes', 1)).toEqual(
      NOTHING,
    );
  });

  it.each([
    ['recomputed', { result: [{ slug: 'secret', owner: 'bob', n: 1 }] }],
    ['recorded', { status: 410, code: 'ProjectionStale' }],
  ] as const)(
    'keeps their past hidden if its %s projection was added after its source row was deleted',
    async (projectionPast, pastLocks) => {
      const dir = testFolder();
      const first = await openStore({ tables: { topics, notes }, log: fileLog({ dir }) });
      await first.transact((tx) => [
        tx.topics.insert({ id: 1, slug: 'secret', owner: 'bob' }),
        tx.notes.insert({ id: 1, slug: 'secret' }),
      ]);
      await first.transact((tx) => [tx.notes.delete(1), tx.topics.delete(1)]);
      await first.close();
      await using store = await openStore({
        tables: { topics, notes },
        projections: [locks],
        projectionPast,
        log: fileLog({ dir }),
      });
      await store.transact((tx) => tx.notes.insert({ id: 2, slug: 'open' }));
      await store.transact((tx) => tx.notes.delete(2));
      const relations = { notes: { lock: { table: 'locks', on: { slug: 'slug' } } } };
      const access = { notes: { read: { $hasNo: { lock: true } }, past: true }, locks: { read: true, past: true } };
      const handler = serve(store, { authenticate, relations, access } as never);
      const desk = { store, as: (user: string) => callerOf(handler, user) } as unknown as Desk;
      expect([await pastOf(desk, 'ada', 'notes', 1), (await pastOf(desk, 'ada', 'notes', 2)).states]).toEqual([
        NOTHING,
        [store.head - 1],
      ]);
      expect(await desk.as('ada').ask({ from: 'locks' }, 1)).toMatchObject(pastLocks);
    },
  );

  it('keeps their past hidden if its projection is refolded by the erasure of a field', async () => {
    const { store, pastOfNote } = lockedDesk('locks');
    store.transact((tx) => tx.topics.update(1, { slug: 'other' }));
    await eraseAsAdvised(store, { table: 'topics', key: 1 }, { fields: { owner: 'erased' } });
    expect(await pastOfNote()).toEqual(NOTHING);
  });
});

describe('a key that is used again', () => {
  it('identifies a different row, even if reused in the transaction that deletes the expired row', async () => {
    const projects = table(t.strict({ id: t.string, owner: t.string, until: t.number }), {
      primaryKey: 'id',
      expires: 'until',
    });
    const tickets = table(t.strict({ id: t.number, project: t.string }), {
      primaryKey: 'id',
      references: { project: { fields: ['project'], to: () => projects, onDelete: 'cascade' } },
    });
    let now = 0;
    const store = createStore({ tables: { projects, tickets }, clock: () => now, expiry: 'transactions' });
    store.transact((tx) => [
      tx.projects.insert({ id: 'p', owner: 'bob', until: 5 }),
      tx.tickets.insert({ id: 1, project: 'p' }),
    ]);
    now = 5;
    store.transact((tx) => tx.projects.insert({ id: 'p', owner: 'ada', until: 99 }));
    const handler = serve(store, {
      authenticate,
      access: { tickets: { read: ({ id }) => ({ $has: { project: { owner: id } } }), past: true } },
    });
    const desk = { store, as: (user: string) => callerOf(handler, user) } as unknown as Desk;
    expect(await pastOf(desk, 'ada', 'tickets', 1)).toEqual(NOTHING);
  });

  it('gives the members of a new project nothing of the old one', async () => {
    const desk = servedDesk();
    desk.store.transact((tx) => tx.projects.delete('a'));
    desk.store.transact((tx) => {
      tx.projects.insert({ id: 'a', budget: 0 });
      tx.members.insert({ project: 'a', user: 'eve' });
      tx.tickets.insert(ticket(1, 'a', 'new'));
    });
    expect(await pastOf(desk, 'eve', 'projects', 'a')).toEqual({ states: [3], changes: [3] });
    expect(await pastOf(desk, 'eve', 'tickets', 1)).toEqual({ states: [3], changes: [3] });
    const lines = await desk.as('eve').follow('changes?from=1');
    expect([(await lines.next()).type, (await lines.next()).position.offset]).toEqual(['heartbeat', 3]);
  });

  it('does not hide the past from a member who is removed and added again', async () => {
    const desk = servedDesk();
    desk.store.transact((tx) => tx.members.delete(['a', 'ada']));
    desk.store.transact((tx) => tx.members.insert({ project: 'a', user: 'ada' }));
    expect(await pastOf(desk, 'ada', 'tickets', 1)).toEqual({ states: [1, 2, 3], changes: [1] });
  });

  it('is noticed in a unique index', async () => {
    const sites = table(t.strict({ id: t.number, slug: t.string, owner: t.string }), {
      primaryKey: 'id',
      indexes: { bySlug: { on: ['slug'], unique: true } },
    });
    const pages = table(t.strict({ id: t.number, slug: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { sites, pages } });
    store.transact((tx) => {
      for (const [id, owner] of ['bob', 'eve'].entries()) tx.sites.insert({ id, slug: owner, owner });
      tx.pages.insert({ id: 1, slug: 'bob' });
    });
    store.transact((tx) => [tx.sites.delete(0), tx.pages.delete(1), tx.sites.update(1, { slug: 'bob' })]);
    const handler = serve(store, {
      authenticate,
      relations: { pages: { site: { table: 'sites', on: { slug: 'slug' } } } },
      access: { pages: { read: { $has: { site: { owner: 'eve' } } }, past: true } },
    });
    expect((await callerOf(handler, 'eve').ask({ from: 'pages' }, 1)).result).toEqual([]);
  });
});

describe('the past', () => {
  it('is authorized from the histories of a few rows, without scanning the log', async () => {
    const { store, as } = servedDesk();
    for (let i = 0; i < 3000; i++) store.transact((tx) => tx.tickets.update(3, { cost: i }));
    // A history that takes long would rightly be followed by a scan.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const elapsed = vi.spyOn(platform, 'elapsed').mockReturnValue(0);
    onTestFinished(() => elapsed.mockRestore());
    const follow = vi.spyOn(store, 'follow');
    const answer = await as('ada').ask({ from: 'tickets' }, 1).finally(vi.useRealTimers);
    expect([answer.result, follow.mock.calls]).toEqual([[seen(1), seen(2)], []]);
  });

  it('is authorized for related rows too, whose checks can yield inside the check of their parent', async () => {
    const { store, as } = servedDesk();
    store.transact((tx) => tx.tickets.update(2, { project: 'b' }));
    for (let i = 0; i < 40; i++) store.transact((tx) => tx.tickets.update(1, { cost: i }));
    const query = { from: 'projects', where: { $has: { tickets: true } }, with: { tickets: true } };
    expect((await as('ada').ask(query, 1)).result).toEqual([{ id: 'a', tickets: [seen(1)] }]);
  });
});
