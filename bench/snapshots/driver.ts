import { createStore, json, readSnapshot, type ByteCodec, type VerifiedSnapshot } from 'memoir';
import { avro } from 'memoir/avro';

import type { Order } from '../harness/launch.js';
import { collect, peakResident, Stopwatch, type Measured } from '../harness/measure.js';
import { modeOf, type Mode } from '../harness/mode.js';
import { quiet, Turns } from '../harness/turns.js';
import { idOf, rowOf } from '../scale/rows.js';
import { fingerprint, insertAll, readIndexes, tasksStore, tasksTable, watched } from '../scale/tasks.js';

interface SnapshotOrder extends Order {
  readonly part: 'snapshot' | 'inserts';
  readonly codec: 'json' | 'avro';
}

const codecs: Readonly<Record<string, ByteCodec>> = { json, avro };

/** Times encoding, verifying and loading a snapshot, with one transaction per turn of the event loop meanwhile. */
async function snapshot(job: SnapshotOrder): Promise<Measured> {
  const [{ rows }, codec, mode] = [job, codecs[job.codec]!, modeOf(job)];
  const store = tasksStore({ batches: 100_000 }, { codec, mode });
  const check = watched(store);
  insertAll(store, 0, rows - 1);
  // A snapshot also has the newest batch, which must not be the one with all rows.
  store.transact((tx) => tx.tasks.insert(rowOf(rows - 1)));
  collect();
  await quiet();
  const print = store.read(fingerprint);
  const turns = new Turns();
  const taken = store.snapshot();
  const watch = new Stopwatch().start();
  const capture = timed(() => store.snapshot().close());
  let writes = 0;
  const writing = turns.run(() => {
    const id = idOf((writes++ * 7919) % rows);
    store.transact((tx) => tx.tasks.update(id, { priority: writes % 1000 }));
  });
  const bytes = await taken.toBytes();
  const encode = watch.stop();
  turns.stop();
  await writing;
  const slices = await turns.slices();
  check();
  const verifying = new Stopwatch().start();
  const image = await readSnapshot(bytes, { codec });
  const verify = verifying.stop();
  const loading = new Stopwatch().start();
  const again = loaded(image, mode);
  readIndexes(again);
  const load = loading.stop();
  if (again.read(fingerprint) !== print) throw new Error('the loaded store has other rows than the original');
  const figures = { encode, verify, load, capture, writes, bytes: bytes.length / rows, resident: peakResident() };
  return { figures: { ...figures, ...slices } };
}

function loaded(image: VerifiedSnapshot, mode: Mode) {
  return createStore({ tables: { tasks: tasksTable() }, mode, snapshot: image });
}

/** Inserts the same rows, one per transaction, as the baseline for loading a snapshot. */
function inserts({ rows }: SnapshotOrder): Measured {
  const store = tasksStore();
  const all = Array.from({ length: rows }, (_, i) => rowOf(i));
  const watch = new Stopwatch().start();
  for (const row of all) store.transact((tx) => tx.tasks.insert(row));
  readIndexes(store);
  return { figures: { insert: watch.stop() } };
}

function timed(body: () => void): number {
  const watch = new Stopwatch().start();
  body();
  return watch.stop();
}

const PARTS = { snapshot, inserts };
const order = JSON.parse(process.argv[2]!) as SnapshotOrder;
console.log(JSON.stringify(await PARTS[order.part](order)));
process.exit(0);
