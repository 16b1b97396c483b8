import { backoffMs, type Abort, type Backoff } from '../../../core/facade.js';
import { resultOfCall, type EncodedCall, type Ended } from '../../../commands/command-runner.js';
import type { CallResult } from '../../../commands/run-once.js';
import { plainFromJson } from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import type { Committed } from '../node-types.js';
import { NO_LEADER, noLeader, wasNotRun } from '../refusals.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import type { CallOutcome, Calls } from './calls.js';
import type { Forwarder } from './forwarder.js';
import type { ConfirmedReads } from './reads.js';
import { receivedError } from './requests.js';

type CommandHost = Pick<
  NodeState,
  | 'appliedIndex'
  | 'askAgain'
  | 'beginCall'
  | 'changed'
  | 'checkRunning'
  | 'endCall'
  | 'freshness'
  | 'isLeader'
  | 'isRunning'
  | 'leader'
  | 'refusal'
  | 'store'
> & {
  readonly folder: Pick<FolderFollower, 'isCurrent'>;
  readonly forwarder: Pick<Forwarder, 'forward'>;
  readonly reads: Pick<ConfirmedReads, 'catchUp'>;
  readonly calls: Pick<Calls, 'runOwn'>;
};

/** The limits of the pause between two attempts, in ms. */
const RETRY: Backoff = { firstMs: 10, maxMs: 200 };

/**
 * Runs a call on whichever node leads. It makes another attempt only if the last one has certainly not run, so a
 * command takes effect at most once, also without an id.
 */
export async function runOnLeader(
  host: CommandHost,
  encoded: EncodedCall,
  deadline: Abort,
): Promise<CallOutcome & Ended> {
  let refusal: unknown = NO_LEADER;
  host.beginCall();
  try {
    for (let attempt = 0; !deadline.aborted; attempt++) {
      host.checkRunning();
      const pause = host.askAgain.fromNow();
      try {
        if (host.isLeader) return await runHere(host, encoded, deadline);
        if (host.leader !== undefined) return await forward(host, encoded, deadline);
      } catch (error) {
        if (!wasNotRun(error)) throw error;
        refusal = error;
      }
      await pause(deadline, backoffMs(RETRY, attempt));
    }
  } finally {
    host.endCall();
  }
  throw noLeader('the command was not run', refusal);
}

function runHere(host: CommandHost, encoded: EncodedCall, deadline: Abort): Promise<CallOutcome & Ended> {
  const refusal = host.refusal();
  if (refusal !== undefined) throw refusal;
  return host.calls.runOwn(encoded, deadline);
}

async function forward(host: CommandHost, encoded: EncodedCall, deadline: Abort): Promise<CallOutcome> {
  // A node that is catching up may yet get a snapshot in place of the entry with the answer.
  if (!host.freshness.hasStarted || !host.folder.isCurrent)
    await host.reads.catchUp(deadline, 'the command was not run');
  const answer = await host.forwarder.forward(encoded, deadline);
  if ('error' in answer) throw receivedError(answer.error);
  // The caller may read `node.store` next. The outcome is known by now, so a timeout or a halt does not change it.
  while (host.appliedIndex < answer.index && host.store !== undefined && host.isRunning && !deadline.aborted)
    await host.changed.next(deadline);
  return { ...answer, result: plainFromJson(JSON.parse(answer.result)) as CallResult };
}

/** What `node.run` makes of an outcome. @throws the `Rejection` of a call that was refused */
export function committedOf({ index, offset, result, failure, reason }: CallOutcome & Ended): Committed<unknown> {
  const { refusal } = result;
  const told = refusal && reason ? { ...result, refusal: { ...refusal, message: reason.message } } : result;
  return { ...resultOfCall({ offset, result: told, failure }), index: result.original?.index ?? index };
}
