import { effects, event, openStore, table, type MemoirError, type StandbyOptions } from 'memoir';
import type { ClaimedLogOptions } from 'memoir/s3';
import { z } from 'zod';

import { claimedLogIn } from '../../../src/storage/s3/claims/claimed-log.js';
import { Machine, type MemoryBucket } from './memory-bucket.js';

export const TAKEOVER_MS = 1500;
const tables = { notes: table(z.object({ id: z.number(), text: z.string() }), { primaryKey: 'id' }) };
const events = { Added: event(z.object({ id: z.number() }), { personal: [] }) };

/** A program with an effect and a claimed log. It runs rounds and renews its claim only when the test says so. */
export class ClaimingProgram {
  /** Its own connection, whose faults do not affect other programs. */
  readonly bucket: MemoryBucket;
  readonly errors: MemoirError[] = [];
  readonly sent: number[] = [];
  readonly log;
  store!: Awaited<ReturnType<ClaimingProgram['openStore']>>;
  /** The store's `retain`, for the next `open`. */
  retain: { readonly bytes: number } | undefined;
  /** The store's `standby`, for the next `open`. */
  standby: boolean | StandbyOptions = false;
  ending: MemoirError | undefined;
  /** Takes the place of each pause. */
  onPause: () => unknown = () => undefined;
  onDelivery: (signal: { readonly aborted: boolean }) => unknown = () => undefined;
  /** The clocks of its claim, which stand still until the test sets them. */
  readonly time = { elapsed: 0, clock: 0 };
  #tick: (() => void) | undefined;

  constructor(
    bucket: MemoryBucket,
    readonly machine = new Machine(),
    options: Partial<ClaimedLogOptions> = {},
  ) {
    this.bucket = bucket.otherClient();
    const after = (_: number, then: () => void) => {
      setImmediate(() => void Promise.resolve(this.onPause()).then(then));
      return () => undefined;
    };
    // The folder's lock has a timer of its own.
    const every = (ms: number, tick: () => void) => {
      if (ms === 1000) return () => undefined;
      this.#tick = tick;
      return () => (this.#tick = undefined);
    };
    this.log = claimedLogIn(
      () => Object.assign(this.bucket, { close() {} }),
      {
        dir: 'data',
        url: bucket.url,
        host: { ...machine.host, after, every },
        everyMs: 3_600_000,
        takeoverMs: TAKEOVER_MS,
        lastRoundMs: 0,
        onEnd: (error) => (this.ending = error),
        ...options,
      },
      { elapsed: () => this.time.elapsed, clock: () => this.time.clock },
    );
  }

  openStore(environment: string) {
    const emails = effects({
      name: 'emails',
      events,
      on: {
        Added: async ({ data }, { signal }) => {
          await this.onDelivery(signal);
          this.sent.push(data.id);
        },
      },
    });
    const onError = (error: unknown) => void this.errors.push(error as MemoirError);
    const { log, retain, standby } = this;
    const options = { log, environment, onError, standby, ...(retain && { retain }) };
    return openStore({ tables, events, effects: [emails], ...options });
  }

  /** Also waits for the first round. */
  async open(environment = 'production'): Promise<this> {
    this.store = await this.openStore(environment);
    await this.log.flush().catch(() => undefined);
    return this;
  }

  get ids(): number[] {
    return [...this.store.now().notes.scan()].map(({ id }) => id);
  }

  get isPaused(): boolean {
    return this.store.stats().effects[0]!.state === 'waiting';
  }

  get hasWaited(): boolean {
    return this.errors.some(({ reason }) => reason === 'BackupClaimed');
  }

  warnings(reason: MemoirError['reason']): MemoirError[] {
    return this.errors.filter((error) => error.reason === reason);
  }

  async add(id: number): Promise<void> {
    await this.store.transact((tx) => {
      tx.notes.insert({ id, text: `${id} is secret ${id}.` });
      tx.emit('Added', { id });
    });
    if (!this.isPaused) await this.store.effects.idle();
  }

  /** Resolves when it has renewed its claim, or has learnt that it cannot. */
  async renew(): Promise<void> {
    const { objects } = this.bucket;
    const head = objects.get('head.json.gz');
    while (objects.get('head.json.gz') === head && this.#tick !== undefined) {
      this.#tick();
      await new Promise(setImmediate);
    }
  }

  /** Lets time pass, and runs the timer of the claim once. */
  async wait(ms: number): Promise<void> {
    this.time.elapsed += ms;
    this.#tick?.();
    await new Promise(setImmediate);
  }

  setOutage(isDown: boolean): this {
    this.bucket.before = () => (isDown ? 'refused' : undefined);
    return this;
  }

  /** Returns its machine, as a kill leaves it. */
  async kill(): Promise<Machine> {
    const disk = this.machine.disk.afterCrash({ names: Infinity, bytes: Infinity });
    await this.setOutage(true)[Symbol.asyncDispose]();
    return new Machine(disk);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.store.close().catch(() => undefined);
  }
}
