import * as t from 'io-ts';
import { createElement as h, memo, startTransition, useLayoutEffect } from 'react';
import { flushSync } from 'react-dom';
import { hydrateRoot } from 'react-dom/client';
import { renderToReadableStream, renderToString } from 'react-dom/server';
import { BehaviorSubject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, table, type View as Db } from '../../../src/entries/core.js';
import { openStore } from '../../../src/entries/index.js';
import { indexedDbLog } from '../../../src/entries/log-indexeddb.js';
import { param, queryOn } from '../../../src/entries/query.js';
import { useCommand, useLive, useStatus } from '../../../src/entries/react.js';
import { inApp, mount } from '../../support/network/react-app.js';
import { query, servedDesk, ticket } from '../../support/servers/synced-desk.js';

declare const document: { createElement(tag: string): Element & { textContent: string; innerHTML: string } };

const tables = { tasks: table(t.strict({ id: t.string, rank: t.number }), { primaryKey: 'id' }) };
const onTasks = queryOn(tables);
const ranking = onTasks('tasks', { select: ['id'], orderBy: { rank: 'asc' } });
const idsOf = (rows: readonly { id: string }[]) => rows.map(({ id }) => id).join('');

function localStore() {
  const store = createStore({ tables });
  const put = (id: string, rank: number) => store.transact((tx) => tx.tasks.put({ id, rank }));
  ['a', 'b', 'c'].forEach(put);
  return { store, put };
}

/** A list of memoized rows, and the rows that it has rendered. */
function countedList<R>(useRows: () => readonly R[], label: (row: R) => string) {
  const rendered = new Set<string>();
  const Row = memo(({ row }: { row: R }) => (rendered.add(label(row)), label(row)));
  const List = () => useRows().map((row) => h(Row, { key: label(row).split(':')[0], row }));
  return { List, rendered };
}

describe('useLive on a store', () => {
  it('resubscribes only when the key changes, and leaves no subscription behind', async () => {
    const { store, put } = localStore();
    const live = vi.spyOn(store, 'live');
    const View = ({ least }: { least: number }) =>
      idsOf(useLive(store, onTasks('tasks', { where: { rank: { gte: least } } })).value);
    const { root, render, text, shows } = mount(View, { least: 1 });
    expect(text()).toBe('bc');
    live.mockClear();
    put('d', 3);
    await shows('bcd');
    flushSync(() => render({ least: 1 }));
    expect(live).not.toHaveBeenCalled();
    flushSync(() => render({ least: 2 }));
    expect([text(), live.mock.calls.length]).toEqual(['cd', 1]);

    const read = vi.fn((db: Db<typeof tables>) => db.tasks.size);
    const other = mount(() => useLive(store, read).value);
    [root, other.root].forEach((one) => one.unmount());
    read.mockClear();
    put('e', 4);
    expect(read).not.toHaveBeenCalled();
  });

  it('subscribes to nothing while the query is undefined', async () => {
    const { store } = localStore();
    const live = vi.spyOn(store, 'live');
    const View = ({ isOn }: { isOn?: boolean }) => {
      const { value, isLoading } = useLive(store, isOn ? ranking : undefined, { suspend: true, initial: [] });
      return `${value && idsOf(value)} ${isLoading}`;
    };
    const { render, text, shows } = mount(View);
    expect([text(), live.mock.calls.length]).toEqual(['undefined false', 0]);
    render({ isOn: true });
    await shows('abc false');
    render({});
    await shows('undefined false');
  });

  it('takes a new function in each render, whatever it returns', async () => {
    const { store, put } = localStore();
    const { shows } = mount(() => {
      const { value } = useLive(store, (db) =>
        (
          (size) => () =>
            size
        )(db.tasks.size),
      );
      return value();
    });
    put('d', 3);
    await shows('4');
  });

  it('renders no row that has only moved', async () => {
    const { store, put } = localStore();
    const { List, rendered } = countedList(
      () => useLive(store, ranking).value,
      (row) => row.id,
    );
    const { shows } = mount(List);
    rendered.clear();
    put('d', -1);
    put('a', 9);
    await shows('dbca');
    expect([...rendered]).toEqual(['d']);
  });

  it('commits one state if a write interrupts a concurrent render', async () => {
    const { store, put } = localStore();
    const committed = new Set<string>();
    const Ids = () => {
      const ids = idsOf(useLive(store, ranking).value);
      useLayoutEffect(() => void committed.add(ids));
      return `${ids} `;
    };
    const Write = () => void (store.head === 3 && put('d', 3));
    const { render, shows } = mount(
      ({ isShown }: { isShown?: boolean }) => isShown && h('p', null, h(Ids), h(Write), h(Ids)),
    );
    startTransition(() => render({ isShown: true }));
    await shows('abcd abcd ');
    expect([...committed]).toEqual(['abcd']);
  });

  it('throws a later error of the query, and misuse, to a boundary', async () => {
    const { store } = localStore();
    const rankOfA = (db: Db<typeof tables>) => db.tasks.getOrThrow('a').rank;
    const { shows } = mount(() => useLive(store, rankOfA).value);
    await shows('0');
    store.transact((tx) => tx.tasks.delete('a'));
    await shows('failed: MemoirError');
    const template = onTasks('tasks', { where: { id: param('id') } });
    await mount(() => idsOf(useLive(store, template as unknown as typeof ranking).value)).shows('failed: MemoirError');
    await mount(() => idsOf(useLive(Promise.resolve(store) as unknown as typeof store, ranking).value)).shows(
      'failed: MemoirError',
    );
  });
});

const red = query('tickets', { where: { team: 'red' }, select: ['id', 'votes'] });

describe('useLive on a client', () => {
  it('tells loading from empty', async () => {
    const client = servedDesk().clientOf();
    const { text, shows } = mount(() => JSON.stringify(useLive(client, query('comments'))));
    expect(text()).toBe('{"value":[],"isLoading":true}');
    await shows('{"value":[],"isLoading":false}');
  });

  it('renders only changed rows when commands run again, and only changed groups', async () => {
    const { store, clientOf } = servedDesk();
    const client = clientOf();
    const teams = query('tickets', { groupBy: ['team'], measures: { votes: { sum: 'votes' } } });
    const { List, rendered } = countedList(
      () => [...useLive(client, red).value, ...useLive(client, teams).value],
      (row) => `${'id' in row ? row.id : row.team}:${row.votes} `,
    );
    const { shows } = mount(List);
    await shows('t1:0 t2:0 blue:0 red:0 ');
    rendered.clear();
    store.transact((tx) => tx.tickets.insert(ticket(0, 'amber')));
    await client.run('vote', 't2');
    await shows('t1:0 t2:1 amber:0 blue:0 red:1 ');
    expect([...rendered].toSorted()).toEqual(['amber:0 ', 'red:1 ', 't2:1 ']);
  });

  it('suspends while loading, also without lingering, and keeps the old result during a transition', async () => {
    const client = servedDesk().clientOf('ada', { lingerMs: 0 });
    const View = ({ team }: { team: string }) =>
      idsOf(useLive(client, query('tickets', { where: { team } }), { suspend: true }).value);
    const { render, text, shows } = mount(View, { team: 'red' });
    expect(text()).toBe('suspended');
    await shows('t1t2');
    client.disconnect();
    const live = vi.spyOn(client, 'live');
    startTransition(() => render({ team: 'blue' }));
    await expect.poll(() => live.mock.calls.length).toBeGreaterThan(0);
    expect(text()).toBe('t1t2');
    client.reconnect();
    await shows('t3');
    await expect.poll(() => client.peek(query('tickets', { where: { team: 'red' } })).isLoading).toBe(true);
  });

  it.each([false, true])('throws a refusal to a boundary, with suspend: %s', async (suspend) => {
    const client = servedDesk().clientOf('guest');
    const View = () => idsOf(useLive(client, query('tickets', { where: { note: 'secret' } }), { suspend }).value);
    await mount(View).shows('failed: ServerError');
  });

  it.each([{ suspend: true }, { initial: [{ id: 't9', votes: 0 }] }])(
    'shows the rows of a query that loads again, with %j',
    async (options) => {
      const results = new BehaviorSubject({ value: [{ id: 't1', votes: 0 }], isLoading: false });
      const client = servedDesk().clientOf();
      client.disconnect();
      vi.spyOn(client, 'peek').mockImplementation(() => results.value);
      vi.spyOn(client, 'live').mockReturnValue(results);
      const { shows } = mount(() => {
        const { value, isLoading } = useLive(client, red, options);
        return `${idsOf(value)} ${isLoading}`;
      });
      await shows('t1 false');
      results.next({ value: [{ id: 't2', votes: 0 }], isLoading: true });
      await shows('t2 true');
    },
  );

  it('keeps `initial` in place of stored rows until the client has connected', async () => {
    const { store, clientOf } = servedDesk();
    const storage = crypto.randomUUID();
    const before = clientOf('ada', { storage });
    await mount(() => idsOf(useLive(before, red).value)).shows('t1t2');
    await before.close();
    store.transact((tx) => tx.tickets.delete('t1'));
    const client = clientOf('ada', { storage }, (_, send) => new Promise((go) => setTimeout(go, 100)).then(send));
    const rendered = new Set<string>();
    const { shows } = mount(() => {
      const { value, isLoading } = useLive(client, red, { initial: [{ id: 't2', votes: 0 }] });
      return [...rendered.add(`${idsOf(value)} ${isLoading}`)].join();
    });
    await shows('t2 true,t2 false');
  });

  it('ends a suspension when the client is closed', async () => {
    const client = servedDesk().clientOf();
    client.disconnect();
    const { shows } = mount(() => idsOf(useLive(client, red, { suspend: true }).value));
    await client.close();
    await shows('failed: MemoirError');
  });
});

describe('server rendering', () => {
  it.each([
    [undefined, 'connecting true '],
    [[{ id: 't9', votes: 0 }], 'connecting true t9'],
  ])('hydrates without a mismatch on a client that has rows already: %j', async (initial, html) => {
    const { clientOf } = servedDesk();
    const View = ({ client }: { client: ReturnType<typeof clientOf> }) => {
      const { value, isLoading } = useLive(client, red, { initial });
      return `${useStatus(client).connection} ${isLoading} ${idsOf(value)}`;
    };
    const element = document.createElement('div');
    element.innerHTML = renderToString(inApp(View, { client: clientOf() }));
    expect(element.textContent).toBe(html);

    const client = clientOf();
    await mount(View, { client }).shows('online false t1t2');
    const onRecoverableError = vi.fn();
    const root = hydrateRoot(element, inApp(View, { client }), { onRecoverableError });
    onTestFinished(() => root.unmount());
    await expect.poll(() => element.textContent).toBe('online false t1t2');
    expect(onRecoverableError).not.toHaveBeenCalled();
  });

  it('renders the rows of a store, and streams those of a client that suspends', async () => {
    const [{ store }, client] = [localStore(), servedDesk().clientOf()];
    expect(renderToString(h(() => idsOf(useLive(store, ranking).value)))).toBe('abc');
    const stream = await renderToReadableStream(inApp(() => idsOf(useLive(client, red, { suspend: true }).value)));
    expect(await new Response(stream).text()).toContain('t1t2');
  });
});

describe('useCommand', () => {
  it('shows a command at once, is pending until the answer, and has the refusal', async () => {
    const { store, clientOf } = servedDesk();
    const client = clientOf();
    const runs = new Set<(id: string) => Promise<number>>();
    const { shows } = mount(() => {
      const { run, isPending, error } = useCommand(client, 'vote');
      useLayoutEffect(() => void runs.add(run));
      return `${useLive(client, red).value[0]?.votes} ${isPending} ${error?.code}`;
    });
    await shows('0 false undefined');
    const [vote] = runs;
    client.disconnect();
    void vote!('t1');
    await shows('1 true undefined');
    store.transact((tx) => tx.tickets.update('t1', { votes: 100 }));
    client.reconnect();
    await shows('100 false TooManyVotes');
    expect(await vote!('t2')).toBe(1);
    await shows('100 false undefined');
    expect(runs.size).toBe(1);
  });

  it('runs the newest body as a transaction, in memory and on a durable store', async () => {
    const durable = await openStore({ tables, log: indexedDbLog({ name: crypto.randomUUID() }) });
    onTestFinished(() => durable.close());
    const { store } = localStore();
    let adds: ((id: string) => Promise<number>)[] = [];
    const View = ({ rank }: { rank: number }) => {
      const inMemory = useCommand(store, (tx, id: string) => tx.tasks.insert({ id, rank }).rank);
      const stored = useCommand(durable, (tx, id: string) => tx.tasks.insert({ id, rank }).rank);
      adds = [inMemory.run, stored.run];
      return `${useLive(durable, (db) => db.tasks.size).value} ${inMemory.error?.name} ${stored.error?.name}`;
    };
    const { render, shows } = mount(View, { rank: 1 });
    const first = adds;
    flushSync(() => render({ rank: 2 }));
    expect(await Promise.all(first.map((add) => add('x')))).toEqual([2, 2]);
    for (const add of first) await expect(add('x')).rejects.toThrow('x');
    await shows('1 MemoirError MemoirError');
  });
});
