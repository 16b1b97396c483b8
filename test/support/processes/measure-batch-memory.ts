/**
 * Prints the size of a retained batch of one row, in memory and as Avro, as JSON. The argument is `memory` for a store
 * in memory, or `log` for one on a file log.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as t from 'io-ts';

import { avro } from '../../../src/entries/avro.js';
import { batchFormat } from '../../../src/log/format/batch-schema.js';
import { readSchema } from '../../../src/codecs/schema/store-schema.js';
import { createStore, describeSchema, openStore, table, type DurableStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

/** The log encodes this many batches together. */
const SEGMENT = 1024;
/** Batches before the first measurement. At the end of a segment, the same number of new ones is kept as objects. */
const WARM_UP = 30 * SEGMENT;
/** Enough that the log's buffers and the compiled code, which vary by about 700 kB between runs, hardly count. */
const BATCHES = 240 * SEGMENT;
/** Transactions pending at a time. */
const GROUP = SEGMENT / 2;

const Task = t.strict({
  id: t.string,
  namespace: t.string,
  name: t.string,
  status: t.keyof({ open: null, running: null, done: null }),
  priority: t.number,
  owner: t.string,
  note: t.string,
});
const tables = { tasks: table(Task, { primaryKey: 'id' }) };
const options = { tables, history: { batches: 0 }, keep: { batches: BATCHES } } as const;

function rowOf(i: number): t.TypeOf<typeof Task> {
  const [id, name] = [`t${i % 10}`, `task ${i}`];
  return { id, namespace: 'default', name, status: 'open', priority: i % 100, owner: 'ada', note: 'a short note' };
}

/** Bytes of all live objects and buffers. The least of several readings, since work in the background adds to some. */
async function liveBytes(): Promise<number> {
  let least = Infinity;
  for (let i = 0; i < 12; i++) {
    await new Promise((resolve) => void setTimeout(resolve, 80));
    globalThis.gc!();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    least = Math.min(least, heapUsed + arrayBuffers);
  }
  return least;
}

type AnyStore = Pick<DurableStore<typeof tables>, 'batch' | 'stats' | 'transact'>;

async function measure(open: () => Promise<AnyStore>): Promise<void> {
  const store = await open();
  await fill(store, 0, WARM_UP);
  const before = await liveBytes();
  await fill(store, WARM_UP, BATCHES);
  const heapBytes = ((await liveBytes()) - before) / (BATCHES - WARM_UP);
  const { encoder } = batchFormat(avro, readSchema(describeSchema({ tables })));
  const avroBytes = encoder.encode(await store.batch(BATCHES / 2)).length;
  console.log(JSON.stringify({ heapBytes, avroBytes }));
}

/** Appends batches, and waits until old ones are encoded: from then on, each read decodes a new row. */
async function fill(store: AnyStore, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i += GROUP) {
    const group = Array.from({ length: GROUP }, (_, j) =>
      store.transact((tx) => tx.tasks.put(rowOf(i + j)), { id: `request ${i + j}` }),
    );
    await Promise.all(group);
    await new Promise<void>((resolve) => void setTimeout(resolve, 0));
  }
  const oldRow = async () => (await store.batch(to - 4 * SEGMENT)).changes[0]!.after;
  while ((await oldRow()) === (await oldRow())) await new Promise((resolve) => void setTimeout(resolve, 10));
}

// A snapshot that is being written would add its memory.
const snapshotEvery = { batches: Infinity };
const dir = mkdtempSync(join(tmpdir(), 'memoir-'));
await measure(
  process.argv[2] === 'log'
    ? () => openStore({ ...options, retain: options.keep, log: fileLog({ dir, fsync: 'never', snapshotEvery }) })
    : () => Promise.resolve(createStore({ ...options, codec: avro }) as unknown as AnyStore),
);
process.exit(0);
