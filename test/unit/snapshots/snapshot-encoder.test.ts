import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { json } from '../../../src/codecs/json/json-codec.js';
import { createStore, readSnapshot, table } from '../../../src/entries/index.js';
import { readSnapshotHeader } from '../../../src/log/format/snapshot-decoder.js';
import { verifySnapshotBytes } from '../../../src/log/format/snapshot-verifier.js';

const tables = { rows: table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' }) };
const events = { Added: t.strict({ id: t.number, text: t.string }) };
const COUNT = 10_000;

/** A store with a single batch, which has many rows and events. */
function loadedStore() {
  const store = createStore({ tables, events, lineage: 'one' });
  store.transact((tx) => {
    for (let id = 0; id < COUNT; id++) {
      tx.rows.insert({ id, text: `row ${id}` });
      tx.emit('Added', { id, text: `event ${id}` }, { stream: 's' });
    }
  });
  return store;
}

describe('a snapshot whose newest batch is large', () => {
  it('is encoded in small parts', async () => {
    const store = loadedStore();
    const chunks: Uint8Array[] = [];
    for await (const chunk of store.snapshot().chunks()) chunks.push(chunk);
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(2 ** 17);
    const snapshot = await readSnapshot(
      new Uint8Array(await new Blob(chunks as Uint8Array<ArrayBuffer>[]).arrayBuffer()),
    );
    const restored = createStore({ tables, events, snapshot });
    expect(restored.now().rows.get(COUNT - 1)).toEqual({ id: COUNT - 1, text: `row ${COUNT - 1}` });
  });

  it('can be transferred part by part', async () => {
    const store = loadedStore();
    const parts: Uint8Array<ArrayBuffer>[] = [];
    for await (const chunk of store.snapshot().chunks())
      parts.push(structuredClone(chunk as Uint8Array<ArrayBuffer>, { transfer: [chunk.buffer as ArrayBuffer] }));
    const snapshot = await readSnapshot(new Uint8Array(await new Blob(parts).arrayBuffer()));
    expect(createStore({ tables, events, snapshot }).now().rows.size).toBe(COUNT);
  });

  it('is read in small steps', async () => {
    const store = loadedStore();
    const file = readSnapshotHeader(await store.snapshot().toBytes(), [json]);
    let steps = 0;
    let stepsAtLastRow = 0;
    let found: { readonly batch: unknown; readonly steps: number } | undefined;
    const sink = {
      state: () => undefined,
      row: () => void (stepsAtLastRow = steps),
      newestBatch: (batch: unknown) => void (found = { batch, steps }),
      rememberedId: () => undefined,
      verified: () => undefined,
    };
    for (const _ of verifySnapshotBytes(file, sink)) steps++;
    expect(found!.steps - stepsAtLastRow).toBeGreaterThan(COUNT / 10);
    expect(found!.batch).toEqual(store.batch(1));
  });
});
