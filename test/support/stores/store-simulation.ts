import * as t from 'io-ts';

import { avro } from '../../../src/entries/avro.js';
import { createStore, MemoirError, openStore, readSnapshot, table } from '../../../src/entries/index.js';
import type { DurableStore, Keep, Store, VerifiedSnapshot } from '../../../src/entries/index.js';
import type { FileLogOptions } from '../../../src/entries/log-file.js';
import { isSameLog } from '../../../src/log/lineage.js';
import { withSimulatedTime } from '../async/simulated-time.js';
import { MachineDown, SimulatedDisk, withReader, type DiskFault, type System } from '../logs/simulated-disk.js';
import { SimulatedHost } from '../logs/simulated-host.js';
import { TestRandom } from '../random/test-random.js';

// Runs random transactions, restores, snapshots and compactions on a store whose disk crashes and fails at random
// calls. A store in memory, the model, runs the same transactions. Whenever the store is reopened, it must have
// - all acknowledged transactions, if appends are synced at once,
// - only a prefix of the submitted transactions, and no refused ones,
// - the rows, ids and sequences of the model, compared by state hash,
// - another lineage if transactions that were visible may be lost.

const items = table(t.strict({ id: t.string, n: t.number }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], odd: { on: ['n'], where: ({ n }) => n % 2 === 1 } },
});
const tables = { items };
type Tables = typeof tables;
type Body = Parameters<Store<Tables>['transact']>[0];

const ID_WINDOW = 50;

interface RandomTransaction {
  readonly id: string;
  readonly steps: readonly (readonly ['put' | 'delete' | 'next', string, number])[];
}

/** What the log must contain, and what it may contain. */
interface ExpectedLog {
  /** The snapshot that the log was reset to. */
  readonly snapshot: VerifiedSnapshot | undefined;
  /** The offset of that snapshot; 0 without one. */
  readonly start: number;
  /** The submitted transactions after `start`, one for each batch. */
  readonly transactions: RandomTransaction[];
  /** The newest acknowledged batch. */
  acknowledged: number;
  /** The newest batch that may be in the log. */
  possible: number;
  lineage: string | undefined;
}

function logFrom(snapshot: VerifiedSnapshot | undefined, lineage: string | undefined): ExpectedLog {
  const start = snapshot?.offset ?? 0;
  return { snapshot, start, transactions: [], acknowledged: start, possible: start, lineage };
}

const bodyOf =
  ({ steps }: RandomTransaction): Body =>
  (tx) => {
    for (const [kind, id, n] of steps) {
      if (kind === 'put') tx.items.put({ id, n });
      else if (kind === 'delete') tx.items.delete(id);
      else tx.nextId(id);
    }
    return undefined;
  };

export interface SimulationOptions {
  /** Adds faults to each disk, to test the simulation itself. */
  readonly modifyDisk?: (disk: SimulatedDisk) => SimulatedDisk;
  /** Whether transactions are synchronous. */
  readonly isSync?: boolean;
  readonly system?: System;
}

export class StoreSimulation {
  readonly #random: TestRandom;
  readonly #host = new SimulatedHost();
  readonly #fsync: NonNullable<FileLogOptions['fsync']>;
  readonly #keep: Keep;
  readonly #options: Partial<FileLogOptions>;
  #disk: SimulatedDisk;
  readonly #modifyDisk: (disk: SimulatedDisk) => SimulatedDisk;
  readonly #isSync: boolean;
  #expected: ExpectedLog = logFrom(undefined, undefined);
  /** After a restore with an unknown outcome: what the log contains if the restore took effect. */
  #afterRestore: ExpectedLog | undefined;
  #store!: DurableStore<Tables>;
  /** Has all submitted transactions, including pending ones. */
  #model!: Store<Tables>;
  #hasFailed = false;
  /** Whether unsynced data may be lost in the middle of the log, which then needs a repair. */
  #mayBeDamaged = false;
  readonly #pending: Promise<unknown>[] = [];
  readonly #snapshots: VerifiedSnapshot[] = [];
  #count = 0;

  constructor(seed: number, { modifyDisk = withReader, isSync = false, system = 'linux' }: SimulationOptions = {}) {
    this.#isSync = isSync;
    const random = new TestRandom(seed);
    this.#random = random;
    this.#fsync = random.pick(['always', 'always', 'always', 'never', { everyMs: 1 }] as const);
    this.#keep = random.pick(['all', { batches: 0 }, { batches: 7 }] as const);
    const snapshotEvery = { batches: random.pick([3, 12, 1000]) };
    this.#options = { fsync: this.#fsync, segmentBytes: random.pick([700, 2000, 9000]), snapshotEvery };
    this.#modifyDisk = modifyDisk;
    this.#disk = modifyDisk(new SimulatedDisk(system));
  }

  async run(restarts: number): Promise<void> {
    await withSimulatedTime(this.#random.below(2 ** 30), () => this.#run(restarts));
  }

  async #run(restarts: number): Promise<void> {
    const random = this.#random;
    for (let restart = 0; restart < restarts; restart++) {
      const rate = random.pick([0, 0.002, 0.01, 0.03]);
      const randomFault = (): DiskFault | undefined =>
        random.bool(rate) ? random.pick(['crash', 'EIO', 'ENOSPC', 'short', 'flip'] as const) : undefined;
      this.#disk.faults = randomFault;
      await this.#open(randomFault);
      const steps = 5 + random.below(25);
      for (let step = 0; step < steps && !this.#disk.isDown && !this.#hasFailed; step++) await this.#step();
      await this.#stop();
    }
    await this.#open(() => undefined);
    await this.#store.close();
  }

  async #step(): Promise<void> {
    const random = this.#random;
    if (random.bool(0.1)) this.#host.fireHeartbeats();
    const kind = random.below(24);
    if (kind < 14) for (let i = random.below(4); i >= 0; i--) this.#submit();
    else if (kind < 17) await this.#settle();
    else if (kind < 18) this.#host.fireTimers();
    else if (kind < 19) this.#pending.push(this.#errorCode(this.#store.saveSnapshot()));
    else if (kind < 20) await this.#errorCode(this.#store.saveSnapshot());
    else if (kind < 21) await this.#takeSnapshot();
    else if (kind < 22) await this.#restore();
    else if (kind < 23) this.#store.compact(this.#store.head);
    else await new Promise((resolve) => setImmediate(resolve));
  }

  /** Submits a new transaction, or sometimes a recent one again. */
  #submit(): void {
    const random = this.#random;
    const log = this.#expected;
    const steps = Array.from(
      { length: 1 + random.below(3) },
      () => [random.pick(['put', 'put', 'delete', 'next'] as const), `k${random.below(6)}`, random.below(5)] as const,
    );
    const recent = random.bool(0.1) ? log.transactions.at(-1 - random.below(3)) : undefined;
    const transaction = recent ?? { id: `t${++this.#count}`, steps };
    const { id } = transaction;
    const expected = this.#model.transact(bodyOf(transaction), { id });
    const isNew = expected.appended === undefined && expected.repeated === undefined;
    if (isNew) {
      log.transactions.push(transaction);
      log.possible = expected.offset;
    }
    const submitted = this.#transact(transaction).then(
      (result) => {
        check(
          result.offset === expected.offset,
          `transaction ${id} is at ${result.offset}, expected ${expected.offset}`,
        );
        check(result.repeated === expected.repeated, `transaction ${id} differs from the model in \`repeated\``);
        if (isNew) log.acknowledged = Math.max(log.acknowledged, expected.offset);
        return result;
      },
      (error: unknown) => {
        // A repeated id reads its batch from the disk. If that fails, the store goes on.
        if (!isNew && (error as MemoirError).code === 'Damaged') return undefined;
        const code = error instanceof MachineDown ? 'OutcomeUnknown' : (error as MemoirError).code;
        check(['LogRefused', 'OutcomeUnknown', 'Aborted'].includes(code), `transaction ${id}: ${String(error)}`);
        if (isNew && code !== 'OutcomeUnknown') log.possible = Math.min(log.possible, expected.offset - 1);
        // Transactions that a restore aborted do not mean that the store has failed.
        this.#hasFailed ||= log === this.#expected;
        return undefined;
      },
    );
    this.#pending.push(submitted);
  }

  /** Rejects with what a synchronous transaction throws. */
  async #transact(transaction: RandomTransaction): ReturnType<DurableStore<Tables>['transact']> {
    return await this.#store.transact(bodyOf(transaction), { id: transaction.id });
  }

  async #settle(): Promise<void> {
    await Promise.all(this.#pending.splice(0));
  }

  /** The code of the MemoirError that a call fails with. After a crash it may fail with any error. */
  async #errorCode(call: Promise<unknown>): Promise<MemoirError['code'] | undefined> {
    try {
      await call;
      return undefined;
    } catch (error) {
      if (error instanceof MemoirError) return error.code;
      if (!this.#disk.isDown) throw error;
      return 'OutcomeUnknown';
    }
  }

  async #takeSnapshot(): Promise<void> {
    const bytes = await this.#store.snapshot().toBytes();
    this.#snapshots.push(await readSnapshot(bytes, { codec: avro }));
  }

  async #restore(): Promise<void> {
    const snapshot = this.#snapshots.at(-1 - this.#random.below(3));
    if (snapshot === undefined) return;
    const next = logFrom(snapshot, `restored ${++this.#count}`);
    const restoring = this.#errorCode(this.#store.restore(snapshot, { lineage: next.lineage! }));
    // Transactions during a restore are replaced by it, or aborted.
    for (let i = this.#random.below(3); i > 0; i--) this.#submit();
    const code = await restoring;
    if (code === undefined) {
      this.#expected = next;
      await this.#settle();
      this.#hasFailed = false;
      this.#model = this.#replay(next, snapshot.offset);
      await this.#compareWithModel();
      return;
    }
    if (code === 'OutcomeUnknown') this.#afterRestore = next;
    await this.#settle();
    this.#hasFailed ||= code !== 'LogRefused' || this.#disk.isDown;
  }

  /** Closes the store, kills its process, or crashes the machine. */
  async #stop(): Promise<void> {
    const random = this.#random;
    const isClosed = !this.#disk.isDown && random.bool(0.4);
    if (isClosed) {
      await this.#settle();
      await this.#errorCode(this.#store.close());
    }
    const isKilled = isClosed || random.bool(0.3);
    this.#disk.faults = () => 'crash';
    await this.#disk.list('log').catch(() => undefined);
    await this.#settle();
    const { unsynced } = this.#disk;
    const part = { names: random.below(unsynced.names + 1), bytes: random.below(unsynced.bytes + 1) };
    const isComplete = isKilled && !this.#disk.hasLostWrites;
    this.#mayBeDamaged = this.#fsync !== 'always' && this.#disk.hasLostWrites;
    this.#disk = this.#modifyDisk(this.#disk.afterCrash(isKilled ? unsynced : part));
    this.#host.kill();
    // Without a sync for each append, acknowledged transactions may be lost.
    if (!isComplete && this.#fsync !== 'always') {
      for (const log of [this.#expected, this.#afterRestore]) if (log !== undefined) log.acknowledged = log.start;
    }
  }

  /** Opens the store and checks it. The first three attempts may have further faults. */
  async #open(fault: () => DiskFault | undefined): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      this.#disk.faults = attempt < 3 ? fault : () => undefined;
      try {
        const log = this.#host.plan(this.#disk, this.#options);
        // Errors of the disk also reject the calls that they affect.
        const onError = (): void => undefined;
        const options = { tables, log, keep: this.#keep, retain: this.#keep, idWindow: ID_WINDOW, onError };
        const opening = this.#isSync ? openStore({ ...options, sync: true }) : openStore(options);
        this.#store = (await this.#host.fireTimersUntil<unknown>(opening)) as DurableStore<Tables>;
        break;
      } catch (error) {
        if (attempt > 4) throw error;
        const isDamaged = (error as Partial<MemoirError>).code === 'Damaged';
        if (isDamaged && this.#mayBeDamaged && attempt > 2)
          await this.#host.fireTimersUntil(this.#host.plan(this.#disk, this.#options).repair());
        check(this.#disk.isDown || error instanceof MemoirError, `opening the store: ${String(error)}`);
        if (this.#disk.isDown) {
          const { unsynced } = this.#disk;
          const names = this.#random.below(unsynced.names + 1);
          const bytes = this.#random.below(unsynced.bytes + 1);
          this.#disk = this.#modifyDisk(this.#disk.afterCrash({ names, bytes }));
        }
        this.#host.kill();
      }
    }
    this.#hasFailed = false;
    await this.#checkRecovered();
  }

  async #checkRecovered(): Promise<void> {
    const { head, lineage } = this.#store;
    // An attempt to open the store may have failed after the restore, and a crash can change the lineage.
    if (this.#afterRestore !== undefined && isSameLog(this.#afterRestore.lineage!, lineage))
      this.#expected = this.#afterRestore;
    this.#afterRestore = undefined;
    const log = this.#expected;
    const state = `head ${head}, acknowledged ${log.acknowledged}, possible ${log.possible}, start ${log.start}`;
    check(head >= log.acknowledged, `acknowledged batches are lost: ${state}`);
    check(head <= log.possible, `the store has refused batches: ${state}`);
    if (log.lineage?.startsWith('restored') === true && this.#fsync === 'always')
      check(lineage === log.lineage, 'the lineage differs, but no batch was lost');
    log.transactions.length = head - log.start;
    [log.acknowledged, log.possible, log.lineage] = [head, head, lineage];
    this.#model = this.#replay(log, head);
    await this.#compareWithModel();
  }

  /** A store in memory with the transactions up to `head`. */
  #replay({ snapshot, start, transactions }: ExpectedLog, head: number): Store<Tables> {
    const model = createStore({ tables, idWindow: ID_WINDOW, ...(snapshot !== undefined && { snapshot }) });
    for (const transaction of transactions.slice(0, head - start))
      model.transact(bodyOf(transaction), { id: transaction.id });
    check(model.head === head, `the head of the replay is ${model.head}, expected ${head}`);
    return model;
  }

  async #compareWithModel(): Promise<void> {
    const [store, model] = [this.#store, this.#model];
    check(store.head === model.head, `the head is ${store.head}, expected ${model.head}`);
    store.check();
    const [hash, expected] = [await hashOf(store), await hashOf(model)];
    check(hash === expected, `the state at ${store.head} differs from that of a replay`);
    const { transactions, start } = this.#expected;
    // Old batches are read from the disk.
    const { faults, isDown } = this.#disk;
    if (isDown) return;
    this.#disk.faults = () => undefined;
    for (let offset = store.retainedFrom; offset <= store.head; offset++) {
      const { id } = await store.batch(offset);
      check(id === transactions[offset - start - 1]?.id, `batch ${offset} differs from the submitted one`);
    }
    this.#disk.faults = faults;
  }
}

async function hashOf(store: Store<Tables> | DurableStore<Tables>): Promise<string> {
  return (await readSnapshot(await store.snapshot().toBytes(), { codec: avro })).stateHash;
}

function check(holds: boolean, problem: string): void {
  if (!holds) throw new Error(problem);
}
