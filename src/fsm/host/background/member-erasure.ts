// What every member does for an erasure or a repair, also the leader. See docs/design/erasure.md#erasure-in-a-cluster.
//
// - It stores the history that the leader offers, so that it needs no other node to install the erased snapshot.
// - It keeps that history until a linearizable read shows that the snapshot will not come.
// - It reports `erasedBefore` only when neither its folder nor the consensus library has older files.

import { messageOf } from '../../../core/facade.js';
import { copyHistory, erasedBeforeIn, readWhole, type HistorySource, type OpenFolder } from '../../../store/facade.js';
import type { Consensus } from '../consensus.js';
import type { MemberErasureStatus } from '../erasure-types.js';
import type { HistoryEnd, ListHistory, ReadHistory } from '../history/serve-history.js';
import { refused } from '../requests/proposals.js';
import type { Reads } from '../requests/reads.js';
import { NO_ANSWER, RETRY_MS, type LeaderClient } from '../requests/requests.js';
import { Deadline, sleep, type Runtime } from '../runtime.js';
import type { NodeMachines } from '../state/node-machines.js';
import type { NodeState } from '../state/node-state.js';

export interface MemberErasureParts {
  readonly consensus: Consensus;
  readonly client: LeaderClient;
  readonly reads: Reads;
  readonly machines: NodeMachines;
  readonly state: NodeState;
  readonly runtime: Runtime;
  /** False if `retain` limits the history, which then begins at another batch on each node. */
  readonly retainsAll: boolean;
  readonly proposeEmpty: (deadline: Deadline) => Promise<unknown>;
}

/** The most attempts at each request for a part of the history. */
const ATTEMPTS = 5;

export class MemberErasure {
  /** True until the folder is known to have no subfolder of an erasure. */
  mayHaveCopies = true;
  readonly #parts: MemberErasureParts;
  #answer: { readonly answered: string; readonly problem?: string } | undefined;
  #erasedBefore = 0;

  constructor(parts: MemberErasureParts) {
    this.#parts = parts;
  }

  get report(): MemberErasureStatus {
    const offered = this.#parts.state.erasedCopy?.end;
    return {
      ...((offered ?? this.#answer) && { erasure: { ...(offered && { offered }), ...this.#answer } }),
      ...(this.#erasedBefore > 0 && { erasedBefore: this.#erasedBefore }),
    };
  }

  get #offered(): HistoryEnd | undefined {
    const { members, leader } = this.#parts.state;
    return members.find(({ id }) => id === leader)?.erasure?.offered;
  }

  /** Does what is due. Call it regularly while the state is settled. */
  async step(): Promise<void> {
    const offered = this.#offered;
    if (offered !== undefined) return await this.#answerOffer(offered);
    if (this.mayHaveCopies) await this.#removeCopies();
    if (!this.mayHaveCopies) await this.#purge();
  }

  async #answerOffer(offered: HistoryEnd): Promise<void> {
    const { machines, state } = this.#parts;
    const { fsm, folder } = machines.current;
    const { lineage } = offered;
    if (lineage === this.#answer?.answered || lineage === fsm.store.lineage) return;
    this.mayHaveCopies = true;
    try {
      if (folder !== undefined) await this.#prepare(folder, offered);
      this.#answer = { answered: lineage };
    } catch (error) {
      this.#answer = { answered: lineage, problem: messageOf(error) };
    }
    state.askAgain.notify();
  }

  async #prepare({ erasure }: OpenFolder, end: HistoryEnd): Promise<void> {
    const { machines, retainsAll } = this.#parts;
    if ((await erasure.findPrepared(end.lineage)) !== undefined) return;
    const source = {
      list: () => this.#ask({ kind: 'list-history', ...end }),
      read: (part, at) => this.#ask({ kind: 'read-history', ...end, part, at }),
    } as HistorySource;
    const { store, setup } = machines.current.fsm;
    const own = Math.max(store.retainedFrom, setup.hosted.deletedOffset + 1);
    const { floor } = await source.list();
    if (retainsAll && own < floor)
      throw refused(`it would lose the batches ${own} to ${floor - 1}, which the leader lacks: make it the leader`);
    const bytes = await readWhole(source, { snapshot: end.offset });
    const history = await copyHistory({ source, stage: erasure.prepare, end: { ...end, bytes }, head: 0 });
    await history.commit();
  }

  async #ask(request: ListHistory | ReadHistory): Promise<unknown> {
    const { client, state, runtime } = this.#parts;
    for (let attempt = 1; ; attempt++) {
      using deadline = new Deadline(runtime);
      const outcome = await client.attempt(request, deadline);
      if (outcome?.status === 'fulfilled') return outcome.value;
      if (attempt === ATTEMPTS || this.#offered?.lineage !== request.lineage)
        throw outcome?.reason ?? refused(NO_ANSWER);
      await sleep(runtime, RETRY_MS, state.closed);
    }
  }

  async #removeCopies(): Promise<void> {
    const { machines, state, reads, runtime } = this.#parts;
    const files = machines.current.folder?.erasure;
    if (files !== undefined && (await files.exist())) {
      if (!state.hasReported) return;
      using deadline = new Deadline(runtime);
      await reads.catchUp(deadline);
      if (this.#offered !== undefined || state.erasures.size > 0) return;
      await state.erasures.run(() => files.removeAll());
    }
    this.#answer = undefined;
    this.mayHaveCopies = false;
  }

  async #purge(): Promise<void> {
    const { consensus, machines, state, runtime, proposeEmpty } = this.#parts;
    const { fsm, folder } = machines.current;
    const erasedBefore = erasedBeforeIn(fsm.setup.hosted.settings);
    if (erasedBefore <= this.#erasedBefore || !state.isSettled) return;
    const isLeader = state.leader === consensus.id;
    // Entries without a batch can have higher indexes than the erasure. Only a later batch shows where they end.
    if (fsm.appliedIndex === erasedBefore) {
      using deadline = new Deadline(runtime);
      // Ignore a failure: the next step retries.
      if (isLeader) await proposeEmpty(deadline).catch(() => undefined);
      return;
    }
    const { retainedFrom: floor, head } = fsm.store;
    const upTo = fsm.indexOf(Math.min(head, Math.max(floor, (fsm.findOffset(erasedBefore) ?? 0) + 1)));
    // The leader waits for lagging followers before it compacts, or they would need another snapshot.
    if (isLeader && state.membersBehind(upTo).length > 0) return;
    await folder?.erasure.markFinished(erasedBefore);
    await consensus.compact(upTo);
    // A dry run that began on this node before the erasure may still have its copy.
    if ((await folder?.erasure.exist()) === true) this.mayHaveCopies = true;
    else this.#erasedBefore = erasedBefore;
    state.askAgain.notify();
  }
}
