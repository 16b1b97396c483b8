import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, readSnapshot } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { tables } from '../../../support/stores/durable-items.js';

const options = { tables, events: { Ticked: t.strict({}) }, keep: 'all' } as const;

function ticked(streamsAsState = false) {
  const store = createStore({ ...options, streamsAsState });
  for (let i = 0; i < 3; i++) store.transact((tx) => tx.emit('Ticked', {}, { stream: 's' }));
  return store;
}

describe('the error for events that the log lacks', () => {
  it('names the snapshot and streamsAsState in a store that began with a snapshot, or was restored', async () => {
    const snapshot = await readSnapshot(await ticked().snapshot().toBytes());
    const restored = createStore(options);
    await restored.restore(snapshot);
    await using durable = await openStore({ ...options, snapshot, log: new MemoryMedium().plan() });
    for (const store of [createStore({ ...options, snapshot }), restored, durable]) {
      const read = async () => Array.fromAsync(store.stream('s').read());
      await expect(read).rejects.toThrow(/older than the snapshot.*is 4\..*`streamsAsState`/);
      await expect(read).rejects.not.toThrow(/`keep`|`retain`/);
    }
    expect(() => restored.transact((tx) => [...tx.stream('s').read()])).toThrow('began, at batch 3;');
  });

  it('does not occur if its advice is followed', async () => {
    const snapshot = await readSnapshot(await ticked(true).snapshot().toBytes());
    expect([
      ...createStore({ ...options, snapshot, streamsAsState: true })
        .stream('s')
        .read(),
    ]).toHaveLength(3);
  });

  it('names keep and retain in a store that has removed the events itself', () => {
    const store = ticked();
    store.compact(3);
    expect(() => store.stream('s').read()).toThrow(/has been removed.*`keep` or `retain`/);
  });
});
