import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, deciderStateAt, forgetStream, openStore, type FactOf } from '../../../../src/entries/index.js';
import { events, newLogs } from '../../../support/projections/balances.js';
import { testCluster } from '../../../support/state-machines/nodes.js';

const account = { initialState: () => 0, evolve: (sum: number, { data }: FactOf<typeof events>) => sum + data.cents };
const stream = 'cash';

describe.each(Object.entries(newLogs))('the past state of a decider (%s)', (_, newLog) => {
  it.each([false, true])('is read at offsets and Dates (streamsAsState: %s)', async (streamsAsState) => {
    let time = 0;
    const options = { events, streamsAsState, log: newLog(), keep: { batches: 1 } };
    await using store = await openStore({ ...options, retain: 'all', clock: () => time });
    for (time = 1; time <= 6; time++)
      await store.transact((tx) => tx.emit('Posted', { cents: time }, { stream: time % 2 === 0 ? stream : 'bank' }));
    await using reader = await openStore({ ...options, readOnly: true });
    for (const [offset, state] of [0, 0, 2, 2, 6, 6, 12].entries()) {
      const expected = { state, position: Math.floor(offset / 2) };
      expect(await deciderStateAt(store, offset, stream, account)).toEqual(expected);
      expect(await deciderStateAt(reader, new Date(offset), stream, account)).toEqual(expected);
    }
  });

  it('is not changed by a later truncation, or by a later stream of the same name', async () => {
    await using store = await openStore({
      events,
      streamsAsState: true,
      log: newLog(),
      keep: { batches: 1 },
      retain: 'all',
    });
    const post = (cents: number) => store.transact((tx) => tx.emit('Posted', { cents }, { stream }));
    const stateAt = async (offset: number) => (await deciderStateAt(store, offset, stream, account)).state;
    const states = () => Promise.all(Array.from({ length: store.head + 1 }, (_none, offset) => stateAt(offset)));
    await post(1);
    await post(2);
    await store.transact((tx) => tx.stream(stream).truncate(2));
    await post(4);
    expect(await states()).toEqual([0, 1, 3, 2, 6]);
    await store.transact((tx) => forgetStream(tx, stream));
    await post(8);
    expect(await states()).toEqual([0, 1, 3, 2, 6, 0, 8]);
  });
});

it('needs a saved state if the first events are gone, and refuses a later one', async () => {
  const store = createStore({ events, keep: { batches: 2 } });
  for (const cents of [1, 2, 4, 8]) store.transact((tx) => tx.emit('Posted', { cents }, { stream }));
  const read = (options = {}, at = 3) => deciderStateAt(store, at, stream, account, options);
  await expect(read()).rejects.toMatchObject({ code: 'OffsetCompacted' });
  expect(await read({ from: { position: 2, state: 3 } })).toEqual({ position: 3, state: 7 });
  await expect(read({ from: { position: 4, state: 15 } })).rejects.toMatchObject({ code: 'Conflict' });
  await expect(read({}, 5)).rejects.toMatchObject({ code: 'OffsetInFuture' });
  await expect(read({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'WaitAborted' });
});

it('reads the past state of a decider on a follower of a cluster', async () => {
  const post = commandOn({}, events)(z.int(), (tx, cents) => void tx.emit('Posted', { cents }, { stream }));
  const [, node] = await testCluster().openThree({ tables: {}, events, streamsAsState: true, commands: { post } });
  const { offset } = await node.run('post', 1);
  await node.run('post', 2);
  expect(await deciderStateAt(node.store as never, offset, stream, account)).toEqual({ state: 1, position: 1 });
});
