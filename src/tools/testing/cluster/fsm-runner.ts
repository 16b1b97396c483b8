import type { FsmSnapshot, StateMachine } from '../../../fsm/types.js';
import type { LogEntry, StoredSnapshot } from './disk.js';
import { CHUNK_MS, KEPT_ENTRIES, type NodeParts, type Runner } from './node-parts.js';

export interface FsmRunnerParts extends NodeParts {
  readonly create: () => StateMachine;
  readonly initialize: (machine: StateMachine) => Promise<void> | undefined;
  readonly applied: (entry: LogEntry, answer: unknown, machine: StateMachine) => void;
  readonly restored: (machine: StateMachine) => void;
}

/** Runs the state machine of a node, from the snapshot on its disk until the node stops. */
export class FsmRunner implements Runner {
  readonly machine: StateMachine;
  applied = 0;
  readonly #parts: FsmRunnerParts;
  #snapshot: FsmSnapshot | undefined;
  #isStopped = false;

  constructor(parts: FsmRunnerParts) {
    this.#parts = parts;
    this.machine = parts.create();
  }

  async start(): Promise<void> {
    const { snapshot } = this.#parts.disk.state;
    if (snapshot !== undefined) await this.install(snapshot);
    else await this.#parts.initialize(this.machine);
  }

  stop(): void {
    this.#isStopped = true;
    this.#releaseSnapshot();
    this.machine.close();
  }

  /** Applies new entries, at random one by one or as a batch. */
  apply(entries: readonly LogEntry[]): void {
    const { random, disk, snapshotEvery } = this.#parts;
    const newer = entries.filter(({ index }) => index > this.applied);
    const groups = random.chance(50) ? [newer] : newer.map((entry) => [entry]);
    for (const group of groups) this.#applyGroup(group);
    const last = entries.at(-1);
    const isDue = this.applied - (disk.state.snapshot?.index ?? 0) >= snapshotEvery;
    if (last !== undefined && isDue && this.#snapshot === undefined) this.#takeSnapshot(last);
  }

  #applyGroup(group: readonly LogEntry[]): void {
    const commands = group.flatMap(({ index, term, data }) => (data === undefined ? [] : [{ index, term, data }]));
    const answers = commands.length === 1 ? [this.machine.apply(commands[0]!)] : this.machine.applyBatch(commands);
    const answerTo = new Map(commands.map(({ index }, i) => [index, answers[i]]));
    this.applied = group.at(-1)?.index ?? this.applied;
    for (const entry of group) this.#parts.applied(entry, answerTo.get(entry.index), this.machine);
  }

  async install({ index, bytes }: StoredSnapshot): Promise<void> {
    this.#releaseSnapshot();
    await this.machine.restore(bytes);
    this.applied = index;
    this.#parts.restored(this.machine);
  }

  /** Takes a snapshot, and writes it in chunks while the machine continues. */
  #takeSnapshot({ index, term }: LogEntry): void {
    const { scheduler, random, disk } = this.#parts;
    const snapshot = this.machine.snapshot();
    this.#snapshot = snapshot;
    const chunks = snapshot.persist()[Symbol.asyncIterator]();
    const bytes: number[] = [];
    const writeNext = (): unknown =>
      scheduler.schedule(random.between(1, CHUNK_MS), async () => {
        if (this.#isStopped || this.#snapshot !== snapshot) return;
        const { done, value } = await chunks.next();
        if (done !== true) {
          for (const byte of value) bytes.push(byte);
          writeNext();
          return;
        }
        this.#releaseSnapshot();
        const log = disk.state.log.filter((entry) => entry.index > index - KEPT_ENTRIES);
        disk.write({ snapshot: { index, term, bytes: Uint8Array.from(bytes) }, log });
      });
    writeNext();
  }

  #releaseSnapshot(): void {
    this.#snapshot?.release();
    this.#snapshot = undefined;
  }
}
