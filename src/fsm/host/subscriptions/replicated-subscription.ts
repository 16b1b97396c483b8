// One subscription of the cluster, on one node.
//
// - The leader claims the name by writing a random token into its row. It delivers while it leads, and the row has that
//   token.
// - Acknowledgements move a position in memory, which outlives subscribers, machines and erasures. It is saved only
//   while the row has the token, also by a node that no longer leads.
// - If a save finds another token, this node may have overwritten the next owner's output, so copied rows are reloaded.
// - A diverged node claims nothing. If it was the owner, the next one repeats its batches, and reloads copied rows.

import { Cancellation, MemoirError, show } from '../../../core/facade.js';
import {
  noStartError,
  readCheckpoint,
  type ConsumerClaim,
  type ConsumerRequest,
  type ConsumerTerm,
  type HoldLimit,
} from '../../../store/facade.js';
import {
  inLineage,
  movedTo,
  positionOf,
  rewoundTo,
  rowOf,
  type PositionChange,
  type PositionRow,
} from './position-rows.js';
import type { SubscribingNode } from './subscribing-node.js';

/** What a subscription needs from the loop that replicates the positions. */
export interface Replication {
  /** Whether the active release lists the name. @throws if no release of this program will */
  isActive(name: string): boolean;
  /** Starts the next round without a pause. */
  hurry(): void;
}

/** A claim of this node that the log has accepted. */
interface Ownership {
  readonly token: string;
  lineage: string;
  progress: Partial<PositionRow>;
  /** Counts the changes of `progress`, so that a save can tell whether it was the last. */
  version: number;
}

interface Progress {
  readonly offset: number;
  readonly checkpoint?: string | undefined;
}

interface Term {
  readonly ending: Cancellation;
  onLateAck?: () => void;
}

/** A change to propose, and what to do once it is applied. */
export interface PendingChange {
  readonly change: PositionChange;
  readonly onApplied?: () => void;
}

/** How long a new leader waits for the previous owner to save its position, in ms. */
const HANDOVER_MS = 500;

/** A subscriber on a follower is warned if a leader has not claimed its name after this time, in ms. */
const UNCLAIMED_MS = 10_000;

export class ReplicatedSubscription {
  /** The `holdLimit` of the newest subscriber. */
  limit: HoldLimit | undefined;
  readonly #name: string;
  readonly #host: SubscribingNode;
  readonly #replication: Replication;
  readonly #unsaved = new Set<Ownership>();
  #row: PositionRow | undefined;
  #owned: Ownership | undefined;
  /** The token of a claim that may be in the log. */
  #claimed: string | undefined;
  /** The owner before this node, and the applied index when this node took over. Its verdict can come later. */
  #predecessor: { readonly id: string | null; readonly index: number } | undefined;
  #hasSubscriber = false;
  /** When to warn that the leader has no subscriber; Infinity once that is done. */
  #warnAt: number | undefined;
  /** The acknowledgements from earlier terms that the log does not know of yet. */
  #lateAcks = 0;
  /** The newest term. The acknowledgements from earlier terms do not advance the position. */
  #term: Term | undefined;

  constructor(name: string, host: SubscribingNode, replication: Replication) {
    this.#name = name;
    this.#host = host;
    this.#replication = replication;
  }

  /** Reads the row, and ends a term whose claim is over. Call it while the machine is open. */
  refresh(): PositionRow {
    const { fsm } = this.#host.machines.current;
    const { lineage } = fsm.store;
    const before = this.#row;
    const row = (this.#row = rowOf(fsm, this.#name));
    if (this.#owned?.token === row.token && this.#owned.lineage !== lineage) this.#continueAfterErasure(this.#owned);
    if (this.#owned?.token !== row.token || this.#owned.lineage !== lineage) {
      this.#owned = row.token === this.#claimed ? { token: row.token, lineage, progress: {}, version: 0 } : undefined;
      if (this.#owned !== undefined) this.#claimed = undefined;
      this.endTerm();
    }
    for (const one of this.#unsaved) if (one.lineage !== lineage) this.#unsaved.delete(one);
    if (row.lateAcks !== before?.lateAcks) this.#term?.onLateAck?.();
    return row;
  }

  /** Keeps the acknowledgements that could not be saved while an erasure paused the writes. */
  #continueAfterErasure(ownership: Ownership): void {
    const { store, setup } = this.#host.machines.current.fsm;
    const { lineage, progress } = ownership;
    if (!setup.hosted.erasedLineages.has({ lineage, offset: progress.offset ?? 0 })) return;
    this.endTerm();
    ownership.lineage = store.lineage;
    if (progress.offset === undefined) return;
    ownership.progress = inLineage(progress, lineage, store.lineage);
    this.#markUnsaved(ownership, true);
  }

  endTerm(): void {
    this.#term?.ending.abort();
  }

  /** @param leadingMs for how long this node has been the leader */
  pending(leadingMs: number): PendingChange[] {
    const { consensus, leader, state } = this.#host;
    const name = this.#name;
    const row = this.refresh();
    const { owner } = row;
    this.#warnIfUnclaimed(owner);
    const all = Array.from(this.#unsaved, (ownership) => this.#saving(ownership));
    const lateAcks = this.#lateAcks;
    if (lateAcks > 0)
      all.push({ change: { name, set: {}, late: 'always' }, onApplied: () => (this.#lateAcks -= lateAcks) });
    const isFree = owner === null || owner === consensus.id || leadingMs >= HANDOVER_MS;
    const mayClaim = this.#hasSubscriber && leader?.isReady === true && isFree && !state.agreement.hasDiverged;
    const claim = mayClaim ? this.#claiming(row) : undefined;
    return claim === undefined ? all : [...all, claim];
  }

  /** A claim, if this node does not own the name, or must start again where its predecessor has diverged. */
  #claiming(row: PositionRow): PendingChange | undefined {
    const { consensus, machines, runtime } = this.#host;
    const { fsm } = machines.current;
    if (row.owner !== consensus.id) this.#predecessor = { id: row.owner, index: fsm.appliedIndex };
    const wrongFrom = this.#predecessorDivergedAt();
    if (this.#owned !== undefined && wrongFrom === undefined) return undefined;
    this.#claimed ??= runtime.randomId();
    const change = { name: this.#name, token: row.token, set: { owner: consensus.id, token: this.#claimed } };
    if (wrongFrom === undefined) return { change };
    return {
      change: { ...change, set: { ...change.set, ...rewoundTo(fsm, row, wrongFrom) }, late: 'always' },
      onApplied: () => (this.#predecessor = undefined),
    };
  }

  /** The first entry that the previous owner may have delivered wrongly, if any. */
  #predecessorDivergedAt(): number | undefined {
    const before = this.#predecessor;
    const { diverged } = this.#host.state.agreement.findings;
    return diverged.find(({ id, index }) => id === before?.id && index <= before.index)?.index;
  }

  #warnIfUnclaimed(owner: string | null): void {
    const { state, runtime } = this.#host;
    const isUnclaimed = this.#hasSubscriber && state.isFollowing && state.hasReported && owner !== state.leader;
    this.#warnAt = isUnclaimed ? (this.#warnAt ?? runtime.elapsed() + UNCLAIMED_MS) : undefined;
    if (runtime.elapsed() < (this.#warnAt ?? Infinity)) return;
    this.#warnAt = Infinity;
    const holder = this.#name;
    const message = `the leader ${state.leader} does not deliver ${show(holder)}: subscribe on every node`;
    state.report(new MemoirError('ConsumerTooSlow', message, { reason: 'SubscriptionStuck', isWarning: true, holder }));
  }

  #saving(ownership: Ownership): PendingChange {
    const { token, progress, version } = ownership;
    const isCopy = typeof progress.checkpoint === 'string' && readCheckpoint(progress.checkpoint).loads.size > 0;
    return {
      change: { name: this.#name, token, set: progress, late: isCopy ? 'if lost' : undefined },
      onApplied: () => ownership.version === version && this.#unsaved.delete(ownership),
    };
  }

  /** @throws `OptionInvalid` if the name has a subscriber on this node */
  claim(request: ConsumerRequest): ConsumerClaim {
    if (this.#hasSubscriber)
      throw new MemoirError(
        'OptionInvalid',
        `the subscription ${show(this.#name)} has a subscriber on this node already`,
      );
    const released = new Cancellation();
    this.#hasSubscriber = true;
    this.limit = request.limit;
    this.#replication.hurry();
    return {
      nextTerm: () => this.#nextTerm(request, released),
      release: () => {
        this.#hasSubscriber = false;
        released.abort();
        this.endTerm();
      },
    };
  }

  async #nextTerm(request: ConsumerRequest, released: Cancellation): Promise<ConsumerTerm | undefined> {
    const host = this.#host;
    for (; !released.aborted; await host.state.changed.next(released)) {
      if (!this.#replication.isActive(this.#name) || !host.state.isSettled || host.leader?.isReady !== true) continue;
      const row = this.refresh();
      if (this.#owned !== undefined) return this.#beginTerm(request, this.#owned, row);
    }
    return undefined;
  }

  #beginTerm(request: ConsumerRequest, ownership: Ownership, stored: PositionRow): ConsumerTerm {
    const { stream, hasStart, hasAfter = false } = request;
    const row = { ...stored, ...ownership.progress };
    // Only the owner can tell: a node that is catching up may not have the saved position yet.
    if (row.isNew && !hasStart) throw noStartError(this.#name);
    const start = positionOf(this.#host.machines.current.fsm, row.isNew ? { ...row, ...startAt(stream.from) } : row);
    const term: Term = { ending: new Cancellation() };
    this.#term = term;
    const lateAcks = (): number => this.#row!.lateAcks;
    const { lineage } = ownership;
    let reached: Progress = start;
    return {
      start,
      ending: term.ending,
      isFresh: true,
      renew: () => Promise.resolve(),
      stepDown: () => undefined,
      advance: (offset, checkpoint) => {
        if (this.#term !== term) return;
        const isStored = this.#isStored(ownership, reached, { offset, checkpoint });
        reached = { offset, checkpoint };
        const progress = { lineage, offset, checkpoint, hasAfter, isNew: false };
        // An acknowledgement can arrive after an erasure has ended the term.
        ownership.progress = lineage === ownership.lineage ? progress : inLineage(progress, lineage, ownership.lineage);
        if (!isStored) this.#markUnsaved(ownership, term.ending.aborted);
      },
      reportLateAck: () => {
        if (this.#term === term) this.#markUnsaved(ownership, true);
        else this.#lateAcks++;
      },
      get lateAcks() {
        return lateAcks();
      },
      watchLateAcks: (act) => void (term.onLateAck = act),
      save: async () => {
        this.#markUnsaved(ownership, true);
        while (this.#unsaved.has(ownership) && !term.ending.aborted) await this.#host.state.changed.next(term.ending);
      },
    };
  }

  /** True if this progress needs no save, because the stored row has already skipped the same position-only batches. */
  #isStored({ token }: Ownership, from: Progress, to: Progress): boolean {
    const { state, machines } = this.#host;
    if (!state.isSettled || from.checkpoint === undefined || to.checkpoint === undefined) return false;
    // Reread the row, since the subscriber can pass a position-only batch before `refresh` runs.
    const row = rowOf(machines.current.fsm, this.#name);
    if (row.token !== token || to.offset < from.offset || to.offset > row.offset) return false;
    return movedTo(from.checkpoint, row.offset + 1) === movedTo(to.checkpoint, row.offset + 1);
  }

  #markUnsaved(ownership: Ownership, isUrgent: boolean): void {
    ownership.version++;
    this.#unsaved.add(ownership);
    if (isUrgent) this.#replication.hurry();
  }
}

/** The position before the first batch that a new subscriber wants. The subscriber resolves a Date itself. */
function startAt(from: ConsumerRequest['stream']['from']): Partial<PositionRow> {
  if (from === undefined || from instanceof Date) return {};
  if (typeof from === 'number') return { offset: Math.max(0, from - 1) };
  return { lineage: from.lineage, offset: Math.max(0, from.offset - 1) };
}
