import type { LogPlan } from '../../../../src/core/facade.js';
import { openNode, type ConsensusListener, type ConsensusPlan } from '../../../../src/entries/fsm.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import type { NodesOptions } from '../../../../src/entries/testing.js';
import { RUNTIME, type Runtime } from '../../../../src/fsm/node/runtime.js';
import { readAll } from '../../../../src/fsm/replicated-fsm.js';
import type { DiskFile } from '../../../../src/entries/log-file.js';
import { platform } from '../../../../src/platform/platform.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { definitionsOf, type Program, type AppNode } from './releases.js';
import { Resources } from './resources.js';
import type { Targets } from './targets.js';

type Given = Parameters<NodesOptions<AppNode>['open']>[0];

export const CLOCK_SKEW_MAX = 1000;

/** The longest time that a call of the disk takes, in ms. A crash can come between any two. */
const DISK_MS = 3;
/** The time in which a node writes an applied batch to its folder, in ms. */
const FLUSH_MS = 200;
/** The longest time that an effect takes, in ms. */
const EFFECT_MS = 200;
/**
 * How long a node tries at least to copy the history before it gives up, in ms. See
 * src/fsm/README.md#copying-history.
 */
const COPY_MS = 10_000;

/** Whether an error says that the data do not fit the release of a node. */
export const isUnfit = (error: unknown): boolean =>
  error instanceof Error && ((error as MemoirError).reason === 'ReleaseDiffers' || isUnfit(error.cause));

/** The computer of a node: its program, its clock, and the disk with its folder. */
export class Server {
  /** The release that the next start runs. */
  release = 1;
  skewMs = 0;
  /** False once the node may have dropped its first batches. */
  hasWholeHistory = true;
  /** True once the node has warned that it has waited in vain for a leader with the history. */
  hasGivenUp = false;
  targets: Targets | undefined;
  /** Undefined for a node without a folder. */
  disk: SimulatedDisk | undefined;
  /** Called with each error and warning of a running node. */
  onError: (error: MemoirError) => void = () => undefined;
  /** The runs of the node that have not ended. After a crash, the simulation closes the node in the background. */
  runs = 0;
  starts = 0;
  /** What the node still held when it had closed, or had failed to open. */
  readonly leaks: string[] = [];
  readonly #random: TestRandom;
  readonly #program: Program;
  /** The snapshots that the node has made of what its folder has. */
  readonly #covered = new Set<string>();
  #isCovered = false;
  #snapshotAt = 0;

  constructor(random: TestRandom, program: Program, hasFolder: boolean) {
    this.#random = random;
    this.#program = program;
    this.disk = hasFolder ? new SimulatedDisk() : undefined;
  }

  /** Call while the node is down. */
  loseFolder(): void {
    this.disk &&= new SimulatedDisk();
    this.#covered.clear();
    this.hasWholeHistory = false;
  }

  filesWith(text: string): readonly string[] {
    const { disk } = this;
    return disk?.paths.filter((path) => textOf(disk.bytesOf(path)).includes(text)) ?? [];
  }

  /** A copy of the folder, with all that the node has applied. */
  async copyFolder(node: AppNode): Promise<LogPlan> {
    const disk = this.disk!;
    await platform.wait(FLUSH_MS);
    // This fails if the node has crashed meanwhile.
    await node.read(() => undefined);
    const host = { disk: disk.afterCrash(disk.unsynced), pause: () => platform.pause(), watch: () => () => undefined };
    return fileLog({ dir: 'log', host });
  }

  async open(given: Given, stopped: AbortSignal): Promise<AppNode> {
    const resources = new Resources();
    const onEnded = (): void => {
      this.runs--;
      this.leaks.push(...resources.held);
    };
    this.runs++;
    this.starts++;
    try {
      const node = await this.#open(given, stopped, resources);
      return Object.assign(node, { [Symbol.asyncDispose]: () => node.close().finally(onEnded) });
    } catch (error) {
      onEnded();
      throw error;
    }
  }

  async #open(given: Given, stopped: AbortSignal, resources: Resources): Promise<AppNode> {
    const runtime = (given as Given & { [RUNTIME]: Runtime })[RUNTIME];
    const onRang: Program['onRang'] = async (id, earlyMs) => {
      await new Promise<void>((resolve) => void runtime.after(this.#random.below(EFFECT_MS), resolve));
      if (!stopped.aborted) await this.#program.onRang(id, earlyMs);
    };
    stopped.addEventListener('abort', () => this.#cutPower());
    const consensus: ConsensusPlan = {
      start: (listener) => given.consensus.start(this.#watched(listener, stopped, runtime)),
    };
    const onError = (error: MemoirError): void => {
      if (stopped.aborted) return;
      if (error.reason !== 'HistoryIncomplete') return this.onError(error);
      this.hasWholeHistory = false;
      this.hasGivenUp ||= runtime.elapsed() - this.#snapshotAt >= COPY_MS;
      if (this.#isCovered) given.onError(new Error('the folder is behind a snapshot of its own node'));
    };
    const node = (await openNode({
      ...definitionsOf(this.release, { ...this.#program, onRang }),
      consensus,
      stateHash: true,
      clockSkewMax: CLOCK_SKEW_MAX,
      ...(this.disk && { log: this.#folder(this.disk, runtime, resources) }),
      onError,
      [RUNTIME]: {
        ...runtime,
        clock: () => runtime.clock() + this.skewMs,
        after: resources.trackTimers(runtime.after),
      },
    } as never)) as AppNode;
    const sleep = (maxMs: number) =>
      new Promise<void>((resolve) => void runtime.after(this.#random.below(maxMs), resolve));
    if (!stopped.aborted) this.targets?.subscribe(node, { stopped, sleep, onError });
    return node;
  }

  /** The process that has stopped keeps the old disk. */
  #cutPower(): void {
    if (this.disk === undefined) return;
    const { names, bytes } = this.disk.unsynced;
    this.disk = this.disk.afterCrash({ names: this.#random.below(names + 1), bytes: this.#random.below(bytes + 1) });
  }

  #folder(disk: SimulatedDisk, { after, randomId }: Runtime, resources: Resources) {
    const pid = this.starts;
    const delay = () => new Promise<void>((resolve) => void after(this.#random.next() * DISK_MS, resolve));
    const host = {
      disk: slowed(disk, delay, resources),
      me: { pid, host: 'simulated' },
      isAlive: (owner: { readonly pid: number }) => Promise.resolve(owner.pid === pid),
      token: randomId,
      after: resources.trackTimers(after),
      every: () => resources.hold('a heartbeat'),
      pause: () => platform.pause(),
      watch: () => resources.hold('a watch'),
    };
    return fileLog({ dir: 'log', segmentBytes: 16_000, snapshotEvery: { batches: 60 }, host });
  }

  #watched(listener: ConsensusListener, stopped: AbortSignal, runtime: Runtime): ConsensusListener {
    const covered = this.#covered;
    return {
      ...listener,
      async snapshot() {
        const snapshot = await listener.snapshot();
        async function* persist() {
          const bytes = await readAll(snapshot.persist());
          if (!stopped.aborted) covered.add(textOf(bytes));
          yield bytes;
        }
        return { ...snapshot, persist };
      },
      restore: (bytes) => {
        this.#snapshotAt = runtime.elapsed();
        this.#isCovered = covered.has(textOf(bytes as Uint8Array));
        if (!this.#isCovered) covered.clear();
        // It may crash before it says so.
        if (!this.#isCovered) this.hasWholeHistory = false;
        return listener.restore(bytes);
      },
    };
  }
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** Delays the calls that change a disk, or a file that it has opened. Tracks the open files. */
function slowed<A extends object>(target: A, delay: () => Promise<void>, resources: Resources): A {
  return new Proxy(target, {
    get(_, name) {
      const own = Reflect.get(target, name) as (...given: unknown[]) => Promise<object>;
      if (name === 'blocking') return undefined;
      if (typeof own !== 'function') return own;
      if (name === 'open')
        return async (path: string, ...rest: unknown[]) => {
          const file = (await own.call(target, path, ...rest)) as DiskFile;
          return slowed(resources.trackFile(path, file), delay, resources);
        };
      if (!['write', 'sync', 'syncDir', 'rename', 'remove'].includes(name as string)) return own.bind(target);
      return (...given: unknown[]) => delay().then(() => own.apply(target, given));
    },
  });
}
