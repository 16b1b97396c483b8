// A member sends the leader an entry as it is, and other requests as JSON. Responses are JSON, except for chunks of
// history, which follow a zero byte.

import {
  concatBytes,
  MemoirError,
  messageOf,
  type Abort,
  type ErrorCode,
  type ErrorFields,
} from '../../../core/facade.js';
import type { HistoryListing } from '../../../store/facade.js';
import type { Consensus } from '../consensus.js';
import { decodeEnvelope, fromJson, toJson } from '../envelope.js';
import type { FindHead, ListHistory, ReadHistory, SaveSnapshot } from '../history/serve-history.js';
import type { Leader } from '../leader/leader.js';
import type { Acknowledgement, Report } from '../leader/members.js';
import { sleep, type Runtime } from '../runtime.js';
import type { NodeState } from '../state/node-state.js';
import { failureAfter, isRefusal, noLeader, refused } from './proposals.js';

/** Identifies a state of the cluster. An index is only meaningful within its lineage. */
export interface LogPosition {
  readonly lineage: string;
  readonly index: number;
}

/** The requests other than entries, and their results. */
interface Exchanges {
  readonly report: [Report, Acknowledgement];
  readonly read: [{ readonly kind: 'read' }, LogPosition];
  readonly activate: [{ readonly kind: 'activate'; readonly release: number }, undefined];
  readonly 'hand-over': [{ readonly kind: 'hand-over'; readonly to: string }, undefined];
  readonly 'list-history': [ListHistory, HistoryListing];
  readonly 'read-history': [ReadHistory, Uint8Array];
  readonly 'find-head': [FindHead, number];
  readonly 'save-snapshot': [SaveSnapshot, number];
}

type Request = Exchanges[keyof Exchanges][0];
type ResultOf<R extends Request> = Exchanges[R['kind']][1];

interface Response {
  readonly result?: unknown;
  readonly error?: { readonly code: ErrorCode; readonly message: string } & Pick<ErrorFields, 'reason'>;
}

/** Implements `ConsensusListener.respond`. @param leader undefined if this node does not lead */
export async function respond(leader: Leader | undefined, bytes: Uint8Array): Promise<Uint8Array> {
  try {
    if (leader === undefined) throw refused('the leader has changed');
    const result = await resultOf(leader, bytes);
    return result instanceof Uint8Array
      ? concatBytes([Uint8Array.of(0), result])
      : toJson({ result } satisfies Response);
  } catch (error) {
    const { code, reason } = error instanceof MemoirError ? error : { code: undefined, reason: undefined };
    const fallback = isRefusal(error) ? 'LogRefused' : 'OutcomeUnknown';
    return toJson({ error: { code: code ?? fallback, message: messageOf(error), ...(reason && { reason }) } });
  }
}

async function resultOf(leader: Leader, bytes: Uint8Array): Promise<unknown> {
  if (decodeEnvelope(bytes) !== undefined) return leader.accept(bytes);
  const request = fromJson(bytes) as Request;
  switch (request.kind) {
    case 'report':
      return leader.onReport(request);
    case 'read':
      return leader.readIndex();
    case 'activate':
      return leader.activate(request.release);
    case 'hand-over':
      return leader.referee.handOver(request.to);
    case 'list-history':
    case 'read-history':
    case 'find-head':
    case 'save-snapshot':
      return leader.serveHistory(request);
    default:
      throw refused('the leader needs a newer version of memoir');
  }
}

export interface LeaderClientParts {
  readonly consensus: Consensus;
  readonly state: NodeState;
  readonly runtime: Runtime;
  readonly leader: () => Leader | undefined;
}

/** The pause before a request is sent again, in ms. */
export const RETRY_MS = 50;

export const NO_LEADER = 'this node knows of no leader';
export const NO_ANSWER = 'the leader has not answered in time';

/** Sends requests to the leader, which may be this node. */
export class LeaderClient {
  readonly #parts: LeaderClientParts;

  constructor(parts: LeaderClientParts) {
    this.#parts = parts;
  }

  /** @throws (rejects) `LogRefused` if the entry is certainly not in the log */
  async send(entry: Uint8Array): Promise<void> {
    await (this.#parts.leader()?.accept(entry) ?? this.#exchange(entry));
  }

  async ask<R extends Request>(request: R): Promise<ResultOf<R>> {
    return (await this.#exchange(toJson(request))) as ResultOf<R>;
  }

  /** Sends a request once. Resolves with undefined if the leader changes, or the signal aborts, before the answer. */
  attempt<R extends Request>(request: R, signal: Abort): Promise<PromiseSettledResult<ResultOf<R>> | undefined> {
    return this.#parts.state.settle(this.ask(request), signal);
  }

  /**
   * Asks for the activation of a release, until a leader answers.
   *
   * @param retryMs for how long a refused request is repeated
   * @throws (rejects) `LogRefused`, `OutcomeUnknown`, `SchemaIncompatible`
   */
  async activate(release: number, deadline: Abort, retryMs: number): Promise<void> {
    const { runtime, state } = this.#parts;
    const end = runtime.elapsed() + retryMs;
    let failure: unknown = refused(NO_ANSWER);
    // Counts the requests that were sent and not refused. Each of them can activate the release.
    let undecided = 0;
    try {
      state.checkRunning();
      while (!deadline.aborted) {
        undecided++;
        const outcome = await this.attempt({ kind: 'activate', release }, deadline);
        if (outcome?.status === 'fulfilled') return;
        if (outcome === undefined) continue;
        failure = outcome.reason;
        if (isRefusal(failure)) undecided--;
        if (failure instanceof MemoirError && failure.code === 'SchemaIncompatible') throw failure;
        if (runtime.elapsed() > end) break;
        await sleep(runtime, RETRY_MS, deadline);
        state.checkRunning();
      }
    } catch (error) {
      throw undecided > 0 ? failureAfter(`release ${release} may have been activated`, error) : error;
    }
    if (undecided === 0) throw noLeader(`release ${release} was not activated`, failure);
    const message = `release ${release} may have been activated, or may still be: ${messageOf(failure)}`;
    throw new MemoirError('OutcomeUnknown', `${message}. Check node.status().release before you go back`);
  }

  async #exchange(request: Uint8Array): Promise<unknown> {
    const { consensus, state, leader } = this.#parts;
    if (state.leader === undefined) throw refused(NO_LEADER);
    const own = leader();
    const response = await (own === undefined ? consensus.requestLeader(request) : respond(own, request));
    if (response[0] === 0) return response.subarray(1);
    const { result, error } = fromJson(response) as Response;
    if (error === undefined) return result;
    throw new MemoirError(error.code, error.message, error.reason && { reason: error.reason });
  }
}
