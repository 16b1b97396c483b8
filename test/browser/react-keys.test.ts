import { createElement as h, startTransition, useState } from 'react';
import { flushSync } from 'react-dom';
import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { useLive } from '../../src/entries/react.js';
import { mount } from '../support/network/react-app.js';
import { query, servedDesk, type Link } from '../support/servers/synced-desk.js';

const below = (rank: number) => query('tickets', { where: { rank: { lt: rank } } });
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const delayedBy =
  (ms: number): Link =>
  (_, send) =>
    sleep(ms).then(send);

function warnings(): unknown[][] {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return warn.mock.calls;
}

describe('a query that changes at each render', () => {
  it.each([false, true])('gets one warning on a client, with suspend: %s', async (suspend) => {
    const seen = warnings();
    const client = servedDesk().clientOf('ada', { lingerMs: 0 }, delayedBy(3));
    mount(() => useLive(client, below(Date.now()), { suspend }).value.length);
    await expect.poll(() => seen.length).toBe(1);
    await sleep(200);
    expect(seen).toEqual([[expect.stringMatching(/changes at each render.*Date\.now\(\).*tickets/)]]);
  });

  it('gets one warning on a store', async () => {
    const seen = warnings();
    const { store } = servedDesk();
    const { render } = mount(() => useLive(store, below(Date.now())).value.length);
    for (let i = 0; i < 20; i++) await sleep(2).then(() => flushSync(render));
    expect(seen).toHaveLength(1);
  });
});

describe('a query that follows the input', () => {
  it.each([
    { suspend: false, latencyMs: 0, update: flushSync },
    { suspend: false, latencyMs: 15, update: flushSync },
    { suspend: true, latencyMs: 0, update: flushSync },
    { suspend: true, latencyMs: 15, update: flushSync },
    { suspend: true, latencyMs: 0, update: startTransition },
    { suspend: true, latencyMs: 15, update: startTransition },
  ])('gets no warning: %j', async ({ suspend, latencyMs, update }) => {
    const seen = warnings();
    const client = servedDesk().clientOf('ada', { lingerMs: 0 }, delayedBy(latencyMs));
    const View = ({ rank }: { rank: number }) => `${rank} ${useLive(client, below(rank), { suspend }).value.length}`;
    const { render, shows } = mount(View, { rank: 0 });
    for (let rank = 1; rank <= 40; rank++) await sleep(rank % 20).then(() => update(() => render({ rank })));
    await shows('40 3');
    expect(seen).toEqual([]);
  });

  it('gets no warning if a burst of input always comes before React retries, as on a busy machine', async () => {
    const seen = warnings();
    const client = servedDesk().clientOf('ada', { lingerMs: 0 });
    const View = ({ rank }: { rank: number }) =>
      `${rank} ${useLive(client, below(rank), { suspend: true }).value.length}`;
    const { render, shows } = mount(View, { rank: 0 });
    for (let rank = 1; rank <= 40; rank++) {
      await firstValueFrom(client.live(below(rank - 1)).pipe(filter(({ isLoading }) => !isLoading)));
      await Promise.resolve();
      flushSync(() => render({ rank }));
    }
    await shows('40 3');
    expect(seen).toEqual([]);
  });

  it('gets no warning if the component adjusts its state while it renders', async () => {
    const seen = warnings();
    const { store } = servedDesk();
    const View = ({ rank }: { rank: number }) => {
      const [copy, setCopy] = useState(rank);
      if (copy !== rank) setCopy(rank);
      return useLive(store, below(copy + rank)).value.length;
    };
    const { render, shows } = mount(View, { rank: 0 });
    for (let rank = 1; rank <= 20; rank++) flushSync(() => render({ rank }));
    await shows('3');
    expect(seen).toEqual([]);
  });

  it('gets no warning for a long chain of components that suspend', async () => {
    const seen = warnings();
    const client = servedDesk().clientOf();
    const View = ({ rank }: { rank: number }): ReturnType<typeof h> | string => {
      useLive(client, below(rank), { suspend: true });
      return rank === 12 ? 'done' : h(View, { rank: rank + 1 });
    };
    await mount(View, { rank: 0 }).shows('done');
    expect(seen).toEqual([]);
  });
});
