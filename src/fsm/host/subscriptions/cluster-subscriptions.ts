import { Cancellation, equalPlain, MemoirError, show, type Abort } from '../../../core/facade.js';
import type { ConsumerClaim, ConsumerPosition, ConsumerRequest, PositionEdit } from '../../../store/facade.js';
import { toJson } from '../envelope.js';
import { Deadline, sleep, Wakeup } from '../runtime.js';
import { positionOf, rowOf, type PositionChange, type PositionChanges, type StoredPosition } from './position-rows.js';
import { ReplicatedSubscription, type Replication } from './replicated-subscription.js';
import type { SubscribingNode } from './subscribing-node.js';

/** Time between two saves of the positions, in ms. */
const SAVE_MS = 250;

/** How long a save waits for the cluster, in ms. It delays the closing of a node that is cut off. */
const SAVE_TIMEOUT_MS = 2000;

/** The codes with which a save fails while the leader or the machine is replaced. The next round repeats it. */
const EXPECTED: readonly string[] = ['LogRefused', 'OutcomeUnknown', 'StoreClosed'];

/** Saves the positions of the cluster's subscriptions through the log, and mirrors them into the node's folder. */
export class ClusterSubscriptions implements Replication {
  readonly #host: SubscribingNode;
  readonly #byName: ReadonlyMap<string, ReplicatedSubscription>;
  readonly #due: Wakeup;
  readonly #stopped = new Cancellation();
  #mirrored: { readonly folder: unknown; readonly positions: readonly unknown[] } | undefined;
  #localOffsets: Readonly<Record<string, number>> = {};
  #running: Promise<void> | undefined;
  #isUrgent = false;
  #electedAt = Infinity;

  constructor(host: SubscribingNode) {
    const names = host.releases.all.flatMap(({ subscriptions }) => subscriptions);
    this.#host = host;
    this.#due = new Wakeup(host.runtime);
    this.#byName = new Map(names.map((name) => [name, new ReplicatedSubscription(name, host, this)]));
  }

  get #active(): readonly string[] {
    const { isActive, release } = this.#host.machines.current;
    return isActive ? release.subscriptions : [];
  }

  /** Whether a subscription belongs to the cluster, now or once the newest release is active. */
  has(name: unknown): boolean {
    const { machines, releases } = this.#host;
    return [machines.current.release, releases.newest].some(({ subscriptions }) =>
      subscriptions.includes(name as string),
    );
  }

  isActive(name: string): boolean {
    if (this.has(name)) return this.#active.includes(name);
    const message = `the active release no longer lists ${show(name)} in \`subscriptions\``;
    throw new MemoirError('OptionInvalid', message, { holder: name });
  }

  claim(request: ConsumerRequest): ConsumerClaim {
    // A release may have made the name local since `changes` was called.
    const registry = this.has(request.name)
      ? this.#byName.get(request.name)!
      : this.#host.machines.current.folder!.consumers;
    return registry.claim(request);
  }

  /** Changes a position for an operator, and returns the old one. The new token ends the subscriber's term. */
  async edit(name: string, edit: PositionEdit): Promise<ConsumerPosition> {
    const { machines, runtime, reads } = this.#host;
    using deadline = new Deadline(runtime);
    await reads.catchUp(deadline, 'the subscription was not changed');
    const { fsm, folder } = machines.current;
    if (!this.isActive(name)) return await folder!.consumers.edit(name, edit);
    const { lineage, head } = fsm.store;
    const before = { ...positionOf(fsm, rowOf(fsm, name)), maxBytes: Infinity, maxAgeMs: Infinity };
    const patch = edit(before);
    const isNew = patch === 'remove';
    const { offset, checkpoint = null } = isNew ? { offset: head } : patch;
    const place = offset === undefined ? { offset: before.offset } : { lineage, offset };
    await this.#propose([{ name, set: { ...place, checkpoint, isNew, token: runtime.randomId() } }], deadline);
    this.#refresh();
    return before;
  }

  /** The offsets of the cluster's subscriptions, except those that can no longer resume. */
  clusterOffsets(): Readonly<Record<string, number>> {
    const { fsm } = this.#host.machines.current;
    const oldest = Math.max(0, fsm.setup.hosted.deletedOffset);
    const rows = this.#active.map((name) => rowOf(fsm, name));
    // A new subscription counts from the oldest offset, since its first subscriber may ask for all batches.
    const positions = rows.map((row) => positionOf(fsm, row.isNew ? { ...row, offset: oldest } : row));
    return offsetsOf(positions, oldest + 1);
  }

  /** The offsets of this node's local subscriptions, except those that can no longer resume. */
  localOffsets(): Readonly<Record<string, number>> {
    const { fsm, folder, closing } = this.#host.machines.current;
    if (folder === undefined || closing.aborted) return this.#localOffsets;
    const own = folder.consumers.list().filter(({ name }) => !this.#active.includes(name));
    this.#localOffsets = offsetsOf(own, fsm.store.retainedFrom);
    return this.#localOffsets;
  }

  start(): void {
    if (this.#byName.size > 0) this.#running = this.#keepSaving();
  }

  onLeader(): void {
    this.#electedAt = this.#host.runtime.elapsed();
    for (const subscription of this.#byName.values()) subscription.endTerm();
    this.hurry();
  }

  hurry(): void {
    this.#isUrgent = true;
    this.#due.notify();
  }

  /** Lets the subscribers finish their current batches, and saves their positions for the next leader. */
  async close(isHandover: boolean): Promise<void> {
    // In a plain close without replicated positions, the subscribers end later, with the store.
    if (isHandover || this.#running !== undefined)
      await this.#host.machines.current.folder?.subscribers.close(isHandover);
    if (this.#running === undefined) return;
    this.#stopped.abort();
    await this.#running;
    if (this.#host.state.leader !== undefined) await this.#save();
  }

  async #keepSaving(): Promise<void> {
    while (!this.#stopped.aborted) {
      if (!this.#isUrgent) await this.#due.next(this.#stopped, SAVE_MS);
      this.#isUrgent = false;
      if (!(await this.#save())) await sleep(this.#host.runtime, SAVE_MS, this.#stopped);
    }
  }

  /** Proposes the pending changes of positions. Returns false on failure. */
  async #save(): Promise<boolean> {
    const { state, runtime } = this.#host;
    if (!state.isSettled) return true;
    try {
      this.#refresh();
      const pending = this.#active.flatMap((name) =>
        this.#byName.get(name)!.pending(runtime.elapsed() - this.#electedAt),
      );
      if (pending.length === 0) return true;
      using deadline = new Deadline(runtime, { timeoutMs: SAVE_TIMEOUT_MS });
      const changes = pending.map(({ change }) => change);
      await this.#propose(changes, deadline);
      this.#refresh();
      for (const { onApplied } of pending) onApplied?.();
      state.changed.notify();
      return true;
    } catch (error) {
      if (!(error instanceof MemoirError && EXPECTED.includes(error.code))) state.report(error);
      return false;
    }
  }

  async #propose(changes: readonly PositionChange[], deadline: Abort): Promise<void> {
    const { fsm, release } = this.#host.machines.current;
    const entry: PositionChanges = { kind: 'positions', lineage: fsm.store.lineage, changes };
    await this.#host.propose(toJson(entry), deadline, () => release);
  }

  /** Rereads each subscription's replicated position, and mirrors it into the folder. */
  #refresh(): void {
    if (!this.#host.state.isSettled) return;
    const { fsm, folder } = this.#host.machines.current;
    for (const [name, subscription] of this.#byName) if (!this.#active.includes(name)) subscription.endTerm();
    const active = this.#active.map((name) => this.#byName.get(name)!);
    const positions = active.map(
      (subscription) => [positionOf(fsm, subscription.refresh()), subscription.limit] as const,
    );
    if (this.#mirrored?.folder === folder && equalPlain(this.#mirrored?.positions, positions)) return;
    this.#mirrored = { folder, positions };
    for (const [position, limit] of positions) folder!.consumers.mirror(position, limit);
  }
}

function offsetsOf(positions: readonly StoredPosition[], floor: number): Readonly<Record<string, number>> {
  const valid = positions.filter(({ status, offset }) => status !== 'invalid' && offset + 1 >= floor);
  return Object.fromEntries(valid.map(({ name, offset }) => [name, offset]));
}
