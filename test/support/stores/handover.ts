import { openStore, type StandbyState } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import type { LogPlan, StandbyLog } from 'memoir/log';
import { expect, onTestFinished } from 'vitest';

import { platform } from '../../../src/platform/platform.js';
import { eventually } from '../async/eventually.js';

/** Makes standbys poll ten times as often, until the end of the test. */
export function useFastPolling(): void {
  const { wait } = platform;
  const faster: typeof wait = (ms, signal) => wait(ms / 10, signal);
  Object.assign(platform, { wait: faster });
  onTestFinished(() => void Object.assign(platform, { wait }));
}

/** A standby whose takeover a test controls, and that records what it reads. */
export class TestStandby<Store> {
  readonly states: StandbyState[] = [];
  readonly errors: unknown[] = [];
  /** One for each load of the state. */
  readonly sources: StandbyLog[] = [];
  readonly opened: Promise<Store>;
  readonly controller = new AbortController();
  /** How many sources are not closed. */
  openSources = 0;
  /** The snapshots and the entries that were read with the lock. */
  readonly readWithLock = { snapshots: 0, entries: 0 };
  /** While true, the standby sees no new entries. */
  isBlind = false;
  /** Called before each load of the state. */
  beforeLoad: () => unknown = () => undefined;
  #isHeld = true;
  #looks = 0;

  constructor(options: object, log: FileLogOptions) {
    const plan: LogPlan = fileLog(log);
    const controlled: LogPlan = {
      ...plan,
      isLocked: async () => this.#isHeld || plan.isLocked!(),
      standBy: async () => {
        await this.beforeLoad();
        return this.#watch(await plan.standBy!());
      },
      open: async (source) => {
        const opened = await plan.open(source);
        const read = opened.read.bind(opened);
        const open = opened.shelf.open.bind(opened.shelf);
        this.isBlind = false;
        opened.read = (from, to = opened.head) => ((this.readWithLock.entries += to + 1 - from), read(from, to));
        opened.shelf.open = (offset) => (this.readWithLock.snapshots++, open(offset));
        return opened;
      },
    };
    const standby = { onChange: (state: StandbyState) => this.states.push(state), signal: this.controller.signal };
    const onError = (error: unknown): unknown => this.errors.push(error);
    this.opened = openStore({ onError, standby, ...options, log: controlled } as never) as Promise<Store>;
    const ended = this.opened.catch(() => undefined) as Promise<{ close(): Promise<void> } | undefined>;
    onTestFinished(async () => {
      this.controller.abort();
      await (await ended)?.close();
    });
  }

  get warmth(): boolean[] {
    return this.states.map(({ isWarm }) => isWarm);
  }

  /** Waits until the standby has seen all that is in the log now, and is warm. */
  async whenWarm(): Promise<void> {
    const looks = this.#looks;
    await eventually(() => expect([this.#looks > looks + 2, this.states.at(-1)]).toEqual([true, { isWarm: true }]));
  }

  /** Lets the standby take the lock once it is free. */
  takeOver(): Promise<Store> {
    this.#isHeld = false;
    return this.opened;
  }

  #watch(source: StandbyLog): StandbyLog {
    const look = source.look.bind(source);
    const close = source.close.bind(source);
    this.sources.push(source);
    this.openSources++;
    source.look = async () => {
      if (!this.isBlind) await look();
      this.#looks++;
    };
    source.close = () => (this.openSources--, close());
    return source;
  }
}
