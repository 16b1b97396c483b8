import { createStore, openStore, table, type ChangeMessage, type AnyStore, type Transaction } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { concatMap, lastValueFrom, takeWhile, tap } from 'rxjs';

import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { settle, sink, type Measured } from '../harness/measure.js';
import { rowOf } from '../tasks/rows.js';
import { Task } from '../tasks/store.js';

const tables = { tasks: table(Task, { primaryKey: 'id' }) };
type Tasks = AnyStore<typeof tables> & { transact(body: (tx: Transaction<typeof tables>) => void): unknown };
type Message = ChangeMessage<typeof tables>;

const WRITERS = 100;
let written = 0;

function handle({ changes }: Pick<Message, 'changes'>): void {
  for (const { after } of changes) sink.sum += after!.priority;
}

function acknowledge(message: Message): void {
  handle(message);
  message.ack();
}

/** Each reads the batches from one offset to another. Those of `changes` use a name if they get one. */
const READERS = {
  async follow(store: Tasks, from: number, to: number): Promise<void> {
    for await (const batch of store.follow({ from, hold: true, tables: ['tasks'] })) {
      handle(batch);
      if (batch.offset === to) return;
    }
  },
  subscribe: (...range: Range) => lastValueFrom(messagesOf(...range).pipe(tap(acknowledge))),
  // oxlint-disable-next-line typescript/require-await -- as the handlers of users
  concatMap: (...range: Range) => lastValueFrom(messagesOf(...range).pipe(concatMap(async (one) => acknowledge(one)))),
};

type Range = [store: Tasks, from: number, to: number, named: object];

function messagesOf(...[store, from, to, named]: Range) {
  const messages = store.changes({ from, initial: false, tables: ['tasks'], ...named });
  return messages.pipe(takeWhile(({ offset }) => offset < to, true));
}

async function write(store: Tasks, batches: number): Promise<void> {
  let left = batches;
  const writer = async (): Promise<void> => {
    while (left-- > 0)
      await store.transact((tx) => void tx.tasks.put({ ...rowOf(++written % 10_000), priority: written }));
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

async function rates(source: string, batches: number): Promise<Measured> {
  const options = { tables } as const;
  const log = fileLog({ dir: freshFolder(), fsync: 'never' });
  const store =
    source === 'memory'
      ? createStore({ ...options, keep: 'all' })
      : await openStore({ ...options, log, environment: 'bench', keep: { batches: 1000 }, retain: 'all' });
  if (source !== 'live') await write(store, batches);
  const figures: Record<string, number> = {};
  for (const [name, read] of Object.entries(READERS)) {
    await settle();
    // A full garbage collection drops optimized code, so each reader warms up after it.
    for (const pass of [1, 2]) {
      const from = source === 'live' ? store.head + 1 : 1;
      const begin = performance.now();
      const reading = read(store, from, from + batches - 1, source === 'memory' ? {} : { name: name + pass });
      await Promise.all([reading, source === 'live' && write(store, batches)]);
      figures[name] = (1000 * batches) / (performance.now() - begin);
    }
  }
  await store.close();
  return { figures };
}

const order = JSON.parse(process.argv[2]!) as Order;
console.log(JSON.stringify(await rates(order.part, order.rows)));
