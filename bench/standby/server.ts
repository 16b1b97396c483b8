// Opens a folder as a standby, and then updates rows at a steady rate. It prints events as lines of JSON.
import { writeSync } from 'node:fs';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { PRIORITIES, STATUSES, type Row } from '../peers/rows.js';
import { rowOf } from '../tasks/rows.js';
import { readIndexes, tasksTable } from '../tasks/store.js';

/** `write` is the number of a write, counted over all processes. `ms` is by a clock that all processes share. */
export interface ServerEvent {
  readonly name: 'warm' | 'opened' | 'first' | 'last' | 'verified';
  readonly ms: number;
  readonly write: number;
}

export type ServerCommand = 'close' | 'kill' | 'verify';

const WRITES_PER_MS = 5;
const ROWS_PER_BATCH = 1000;
/** A prime, so that steps of this length visit all rows. */
const STEP = 7919;

const { dir, rows } = JSON.parse(process.argv[2]!) as { readonly dir: string; readonly rows: number };
const now = (): number => Number(process.hrtime.bigint()) / 1e6;
const print = (name: ServerEvent['name'], write = 0, ms = now()) =>
  writeSync(1, `${JSON.stringify({ name, write, ms })}\n`);

/** The row after a write, which changes two indexed fields. */
function rowAfter(write: number): Row {
  const row = rowOf((write * STEP) % rows);
  return { ...row, status: STATUSES[write % STATUSES.length]!, priority: write % PRIORITIES, createdAt: write };
}

const store = await openStore({
  tables: { tasks: tasksTable() },
  log: fileLog({ dir }),
  standby: {
    onChange(state) {
      if (state.isWarm) return print('warm');
      console.error(`the standby is not warm: ${state.reason}`);
      return process.exit(1);
    },
  },
});
print('opened');
if (store.head === 0) {
  for (let from = 0; from < rows; from += ROWS_PER_BATCH)
    await store.transact((tx) => {
      for (let i = from; i < Math.min(rows, from + ROWS_PER_BATCH); i++) tx.tasks.insert(rowOf(i));
    });
  await store.saveSnapshot();
}

let last = { write: 0, ms: 0 };
async function update(): Promise<void> {
  const { result } = await store.transact((tx) => {
    const number = tx.nextId('write');
    tx.tasks.put(rowAfter(number));
    return number;
  });
  last = { write: result, ms: now() };
}

// The pause ends when each index has answered, and a write is acknowledged.
readIndexes(store);
await update();
print('first', last.write, last.ms);

const start = now();
let begun = 0;
let newest: Promise<void> = Promise.resolve();
const timer = setInterval(() => {
  for (const due = (now() - start) * WRITES_PER_MS; begun < due; begun++) newest = update();
}, 1);

process.on('message', (command: ServerCommand) => void run(command));

async function run(command: ServerCommand): Promise<void> {
  clearInterval(timer);
  if (command === 'kill') {
    print('last', last.write, last.ms);
    process.kill(process.pid, 'SIGKILL');
  }
  if (command === 'verify') {
    await newest;
    verify();
  }
  await store.close();
  await newest;
  print(command === 'verify' ? 'verified' : 'last', last.write, last.ms);
  process.exit(0);
}

/** Checks that each row is that of the newest write to it. */
function verify(): void {
  store.read(({ tasks }) => {
    if (tasks.size !== rows) throw new Error(`the store has ${tasks.size} rows, not ${rows}`);
    for (let number = Math.max(1, last.write + 1 - rows); number <= last.write; number++)
      if (tasks.get(rowAfter(number).id)?.createdAt !== number) throw new Error(`write ${number} is lost`);
  });
}
