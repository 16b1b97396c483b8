import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import {
  event,
  openStore,
  table,
  type DurableStore,
  type MemoirError,
  type Tables,
} from '../../../src/entries/index.js';
import type { FileLogOptions } from '../../../src/entries/log-file.js';
import { idle } from '../async/background-work.js';
import { SimulatedDisk } from '../logs/simulated-disk.js';
import { SimulatedHost } from '../logs/simulated-host.js';

// A store with a long history: batch n sets the account n % 10 to n, and can emit an event in its stream.

export const tables = { accounts: table(t.strict({ id: t.Int, cents: t.Int }), { primaryKey: 'id' }) };
export const events = { Paid: event(t.strict({ cents: t.Int }), { personal: [] }) };

export type Ledger<S extends Tables = typeof tables> = DurableStore<S, typeof events>;

/** Appends batches up to an offset. */
export async function fill(store: Ledger, head: number, hasEvents = true): Promise<void> {
  for (let n = store.head + 1; n <= head; n++) {
    await store.transact((tx) => {
      tx.accounts.put({ id: n % 10, cents: n });
      if (hasEvents) tx.emit('Paid', { cents: n }, { stream: `account-${n % 10}` });
    });
    // A simulated disk does not let the event loop turn, which snapshots and indexes need.
    if (n % 25 === 0) await idle();
  }
}

/** The folder of such a store, on a simulated disk. Its stores are closed when the test ends. */
export class LedgerFolder {
  readonly host = new SimulatedHost();
  readonly errors: MemoirError[] = [];

  constructor(public disk = new SimulatedDisk()) {}

  plan(options: Partial<FileLogOptions> = {}) {
    return this.host.plan(this.disk, { segmentBytes: 4000, snapshotEvery: { batches: 50 }, ...options });
  }

  async open<S extends Tables = typeof tables>(
    options: object = {},
    logOptions: Partial<FileLogOptions> = {},
  ): Promise<Ledger<S>> {
    const onError = (error: unknown) => void this.errors.push(error as MemoirError);
    const store = await openStore({ tables, events, log: this.plan(logOptions), onError, ...options });
    onTestFinished(() => store.close().catch(() => undefined));
    return store as unknown as Ledger<S>;
  }

  /** Writes batches up to an offset, and closes the store. */
  async write(head: number, options: object = {}, hasEvents = true): Promise<this> {
    const store = await this.open(options);
    await fill(store, head, hasEvents);
    await store.saveSnapshot();
    await store.close();
    return this;
  }

  /** The paths of the files whose names begin with a word, oldest first. */
  files(kind: 'log' | 'index' | 'snapshot'): string[] {
    return this.disk.paths.filter((path) => path.startsWith(`log/${kind}-`));
  }

  flip(path: string, byte: number): void {
    const bytes = this.disk.bytesOf(path).slice();
    bytes[byte < 0 ? bytes.length + byte : byte]! ^= 1;
    this.disk.replaceFile(path, bytes);
  }
}
