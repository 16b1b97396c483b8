import { useLayoutEffect } from 'react';
import { hydrateRoot } from 'react-dom/client';
import { renderToString } from 'react-dom/server';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import type { GrowingList } from '../../../src/entries/client.js';
import { useGrowingList } from '../../../src/entries/react.js';
import { inApp, mount } from '../../support/network/react-app.js';
import { query, servedDesk, ticket } from '../../support/servers/synced-desk.js';

declare const document: { createElement(tag: string): Element & { textContent: string; innerHTML: string } };

type List = GrowingList<readonly { readonly id: string }[] | undefined>;

const byRank = (rank: 'asc' | 'desc' = 'asc') => query('tickets', { orderBy: { rank }, limit: 1 });

function textOf({ value, isLoading, hasMore, isLoadingMore }: List): string {
  const flags = Object.entries({ isLoading, hasMore, isLoadingMore }).flatMap(([name, isSet]) => (isSet ? name : []));
  return [value?.map(({ id }) => id).join('') ?? 'skipped', ...flags].join(' ');
}

describe('useGrowingList', () => {
  it.each(['client', 'store'])('grows on a %s, and begins with one page for another query', async (kind) => {
    const { store, clientOf } = servedDesk();
    const from = kind === 'client' ? clientOf() : store;
    let list: List;
    const View = ({ order }: { order?: 'asc' | 'desc' }) =>
      textOf((list = useGrowingList(from, order && byRank(order))));
    const { render, shows } = mount(View, { order: 'asc' });
    await shows('t1 hasMore');
    const { loadMore, value } = list!;
    for (let i = 0; i < 5; i++) loadMore();
    await shows('t1t2 hasMore');
    expect(list!.value![0]).toBe(value![0]);
    store.transact((tx) => tx.tickets.insert(ticket(0)));
    await shows('t0t1 hasMore');
    loadMore();
    await shows('t0t1t2 hasMore');
    render({ order: 'desc' });
    await shows('t3 hasMore');
    render({});
    await shows('skipped');
    render({ order: 'asc' });
    await shows('t0 hasMore');
  });

  it('suspends only for the first page', async () => {
    const client = servedDesk().clientOf('ada', { lingerMs: 0 });
    let list: List;
    const { text, shows } = mount(() => textOf((list = useGrowingList(client, byRank(), { suspend: true }))));
    expect(text()).toBe('suspended');
    await shows('t1 hasMore');
    client.disconnect();
    list!.loadMore();
    await shows('t1 hasMore isLoadingMore');
    client.reconnect();
    await shows('t1t2 hasMore');
  });

  it('loads until the screen is full, from a layout effect', async () => {
    const { store } = servedDesk();
    const { shows } = mount(() => {
      const list = useGrowingList(store, byRank());
      useLayoutEffect(list.loadMore, [list.value.length]);
      return textOf(list);
    });
    await shows('t1t2t3');
  });

  it('hydrates without a mismatch on a client that has the rows already', async () => {
    const { clientOf } = servedDesk();
    const View = ({ client }: { client: ReturnType<typeof clientOf> }) =>
      textOf(useGrowingList(client, byRank(), { initial: [ticket(9)] }));
    const element = document.createElement('div');
    element.innerHTML = renderToString(inApp(View, { client: clientOf() }));
    expect(element.textContent).toBe('t9 isLoading');

    const client = clientOf();
    await mount(View, { client }).shows('t1 hasMore');
    const onRecoverableError = vi.fn();
    const root = hydrateRoot(element, inApp(View, { client }), { onRecoverableError });
    onTestFinished(() => root.unmount());
    await expect.poll(() => element.textContent).toBe('t1 hasMore');
    expect(onRecoverableError).not.toHaveBeenCalled();
  });
});
