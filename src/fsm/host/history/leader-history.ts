import { MemoirError } from '../../../core/facade.js';
import type { HistoryPart, HistorySource } from '../../../store/facade.js';
import type { ApplyQueue } from '../applying/apply-queue.js';
import type { Consensus } from '../consensus.js';
import { isDivergenceRefusal } from '../divergence/findings.js';
import { refused } from '../requests/proposals.js';
import { NO_ANSWER, NO_LEADER, RETRY_MS, type LeaderClient } from '../requests/requests.js';
import { Deadline, sleep, type Runtime } from '../runtime.js';
import type { NodeState } from '../state/node-state.js';
import type { HistoryEnd, HistoryRequest, LeaderListing } from './serve-history.js';

export interface Connection {
  readonly consensus: Consensus;
  readonly client: LeaderClient;
}

export interface LeaderHistoryParts {
  readonly state: NodeState;
  readonly runtime: Runtime;
  readonly queue: ApplyQueue;
  /** Undefined until the consensus library has started. */
  readonly connection: () => Connection | undefined;
}

/** How long a known leader may fail to answer a request, in ms. */
const FAILING_MS = 60_000;

/** How long a request may keep the cluster from taking commands, in ms. */
const BLOCKING_MS = 10_000;

/** Error codes that are not retried, because the leader cannot send the requested history. */
const FINAL: readonly string[] = ['OffsetCompacted', 'LineageChanged', 'Damaged'];

/** The history in the folder of whichever node leads. Requests are repeated across elections. */
export class LeaderHistory implements HistorySource {
  readonly #parts: LeaderHistoryParts;
  readonly #end: HistoryEnd;
  readonly #sources = new Set<string | undefined>();
  #hasHandedOver = false;

  constructor(parts: LeaderHistoryParts, { lineage, offset }: HistoryEnd) {
    this.#parts = parts;
    this.#end = { lineage, offset };
  }

  /** The leader that has answered all requests so far; undefined if there were several. */
  get onlySource(): string | undefined {
    return this.#sources.size === 1 ? [...this.#sources][0] : undefined;
  }

  /** The leader's newest batch; undefined if this node remains the leader. */
  findHead(): Promise<number | undefined> {
    return this.#insist({ kind: 'find-head', ...this.#end }) as Promise<number | undefined>;
  }

  /** Resolves with the offset of a snapshot in the leader's folder that includes a batch. */
  saveSnapshot(including: number): Promise<number> {
    return this.#insist({ kind: 'save-snapshot', ...this.#end, including }) as Promise<number>;
  }

  list(): Promise<LeaderListing> {
    return this.#insist({ kind: 'list-history', ...this.#end }) as Promise<LeaderListing>;
  }

  read(part: HistoryPart, at: number): Promise<Uint8Array> {
    return this.#insist({ kind: 'read-history', ...this.#end, part, at }) as Promise<Uint8Array>;
  }

  /** Retries a request. Waits indefinitely for a leader, unless this node may be the reason that there is none. */
  async #insist(request: HistoryRequest): Promise<unknown> {
    const { state, runtime, queue, connection } = this.#parts;
    let failingMs = 0;
    let blockingMs = 0;
    for (;;) {
      state.checkRunning();
      const { leader } = state;
      const start = runtime.elapsed();
      try {
        const result = await this.#attempt(request);
        this.#sources.add(leader).add(state.leader);
        return result;
      } catch (error) {
        if (error instanceof MemoirError && FINAL.includes(error.code)) throw error;
        // The wait for a healthy leader has no limit.
        if (isDivergenceRefusal(error)) failingMs = blockingMs = 0;
        if (failingMs > FAILING_MS || blockingMs > BLOCKING_MS) throw error;
      }
      await sleep(runtime, RETRY_MS, state.closed);
      const ms = runtime.elapsed() - start;
      const id = connection()?.consensus.id;
      if (leader === undefined || id === undefined) blockingMs += queue.isFull ? ms : 0;
      else if (leader === id) blockingMs += ms;
      else failingMs += ms;
    }
  }

  async #attempt(request: HistoryRequest): Promise<unknown> {
    const { state, runtime } = this.#parts;
    const connection = this.#parts.connection();
    if (connection === undefined || state.leader === undefined) throw refused(NO_LEADER);
    const { consensus, client } = connection;
    if (state.leader === consensus.id) {
      // Hand over only once: if all folders are empty, one node has to replay the log itself.
      if (request.kind === 'find-head' && this.#hasHandedOver) return undefined;
      await handOver(consensus);
      this.#hasHandedOver = true;
      throw refused('no node with the history has taken the leadership');
    }
    using deadline = new Deadline(runtime, { timeoutMs: FAILING_MS / 3 });
    const outcome = await client.attempt(request, deadline);
    if (outcome?.status === 'fulfilled') return outcome.value;
    throw outcome?.reason ?? refused(NO_ANSWER);
  }
}

async function handOver(consensus: Consensus): Promise<void> {
  const members = await consensus.members();
  if (!members.some(({ id, isVoter }) => isVoter && id !== consensus.id))
    throw new MemoirError('OffsetCompacted', 'the cluster has no other voter');
  await consensus.transferLeadership();
}
