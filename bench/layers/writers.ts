import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, openStore, type ReadableStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { serve, sessionTables } from 'memoir/server';

import { FOLDER } from '../durable/places.js';
import type { Mode } from '../harness/mode.js';
import { commands, move, moveOf, tables, taskOf, type Tx } from './workload.js';

export interface WriterOptions {
  /** The rows that the store has at first. */
  readonly rows: number;
  /** The transactions that wait for a folder at the same time. */
  readonly inFlight: number;
  readonly perRequest: number;
}

/** A store with rows, and one way of writing to it. */
export interface Writer {
  readonly store: ReadableStore<typeof tables>;
  /** Creates the inputs of some transactions, and returns the function that runs them. */
  prepare(numbers: readonly number[]): () => unknown;
}

type Body = (tx: Pick<Tx, 'tasks'>) => void;

/** Returns the body of the i-th transaction. */
type Work = (i: number, rows: number) => Body;

const insert: Work = (i, rows) => {
  const row = taskOf(rows + i);
  return (tx) => void tx.tasks.insert(row);
};

const update: Work = (i, rows) => {
  const input = moveOf(i, rows);
  return (tx) => move(tx, input);
};

function fill(rows: number): Body {
  return (tx) => {
    for (let i = 0; i < rows; i++) tx.tasks.insert(taskOf(i));
  };
}

function inMemory(work: Work, { rows }: WriterOptions, mode: Mode): Writer {
  const store = createStore({ tables, mode });
  store.transact(fill(rows));
  return {
    store,
    prepare(numbers) {
      const bodies = numbers.map((i) => work(i, rows));
      return () => {
        for (const body of bodies) store.transact(body);
      };
    },
  };
}

async function inFolder(work: Work, { rows, inFlight }: WriterOptions): Promise<Writer> {
  const dir = mkdtempSync(join(process.env[FOLDER]!, 'layers-'));
  const store = await openStore({ tables, mode: 'production', log: fileLog({ dir }) });
  await store.transact(fill(rows));
  return {
    store,
    prepare(numbers) {
      const bodies = numbers.map((i) => work(i, rows)).values();
      const commitRest = async (): Promise<void> => {
        for (const body of bodies) await store.transact(body);
      };
      return () => Promise.all(Array.from({ length: inFlight }, commitRest));
    },
  };
}

/** Sends the queue of one client to the handler, without a socket. */
function served({ rows, perRequest }: WriterOptions): Writer {
  const store = createStore({ tables: { ...tables, ...sessionTables() }, mode: 'production' });
  store.transact(fill(rows));
  const limits = { requestsPerSecond: Infinity, commandsPerSecond: Infinity };
  const handler = serve(store, { commands, authenticate: () => ({ user: { id: 'ann' } }), access: {}, limits });
  const headers = { 'content-type': 'application/json' };
  const bodyOf = (numbers: readonly number[]): string => {
    const queue = numbers.map((i) => ({ sequence: i + 1, name: 'move', input: moveOf(i, rows) }));
    return JSON.stringify({ client: 'bench', confirmed: numbers[0], commands: queue });
  };
  return {
    store: store as unknown as Writer['store'],
    prepare(numbers) {
      const bodies: string[] = [];
      for (let i = 0; i < numbers.length; i += perRequest) bodies.push(bodyOf(numbers.slice(i, i + perRequest)));
      return async () => {
        for (const body of bodies) {
          const response = await handler(new Request('http://localhost/commands', { method: 'POST', headers, body }));
          const text = await response.text();
          if (!response.ok) throw new Error(`the commands were refused: ${text}`);
        }
      };
    },
  };
}

export const WRITERS = {
  insert: (options) => inMemory(insert, options, 'production'),
  'insert, default mode': (options) => inMemory(insert, options, 'development'),
  'insert, folder': (options) => inFolder(insert, options),
  update: (options) => inMemory(update, options, 'production'),
  'update, default mode': (options) => inMemory(update, options, 'development'),
  'update, folder': (options) => inFolder(update, options),
  'update, served': served,
} satisfies Record<string, (options: WriterOptions) => Writer | Promise<Writer>>;

export type WriterName = keyof typeof WRITERS;
