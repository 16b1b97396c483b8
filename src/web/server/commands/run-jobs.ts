// Runs the commands of one request.
//
// Invariants:
// - They start in order, without waiting for each other's outcomes, so that they share a sync or a round of consensus.
// - One that has to load events delays the next until it has run with them.
// - Each starts in a turn of its user, and only if its outcome has room or it is a repetition.
// - After one has been refused, only repetitions start: no command overtakes the refused one.

import { settled, type Steps } from '../../../core/facade.js';
import type { CommandOutcome } from '../../protocol/commands.js';
import { ProblemError } from '../http/problems.js';
import type { StateReader } from '../resources/state-reader.js';
import type { CommandAnswer } from './command-answer.js';
import type { Executed, Executor, Job } from './executor.js';
import type { WithholdRows } from './forbidden-rows.js';
import type { Admission, NoRoom, OutcomeBound } from './outcome-bound.js';
import { filterRefusal } from './result-filter.js';

export interface JobRunner {
  readonly executor: Executor;
  readonly bound: OutcomeBound;
  readonly reader: StateReader;
  /** Undefined if results are sent with all their rows. */
  readonly withholdRows: WithholdRows | undefined;
}

interface Group {
  readonly started: readonly Promise<Executed>[];
  /** Why the job after the started ones was refused, if it was. */
  readonly refusal?: NoRoom;
}

/** Reads all jobs, runs them, and adds their outcomes to the answer. If the store fails, some of them may have run. */
export function* runJobs(reading: Steps<readonly Job[]>, runner: JobRunner, answer: CommandAnswer): Steps<void> {
  const jobs = yield* reading;
  const { executor, bound, reader, withholdRows } = runner;
  // Keep the states by which the rows of results are judged, however little history the store keeps.
  const pin = withholdRows && reader.states.pin(reader.states.head);
  using _pinned = { [Symbol.dispose]: () => pin?.release() };
  let refused: NoRoom | undefined;
  const admit = ({ call }: Job): Admission => {
    if (refused === undefined) return bound.admit(call);
    return bound.isRepeated(call) ? 'repeated' : refused;
  };
  while (answer.count < jobs.length) {
    const { request } = jobs[0]!;
    const { started, refusal } = yield* startGroup(jobs, answer.count, admit, runner);
    if (started.length > 0) {
      const all = yield* settled(Promise.all(started));
      // A job is early if the one before it has failed only at its commit, or was overtaken on the way to the log.
      const early = all.findIndex(({ result }) => result.kind === 'early');
      if (early === 0) throw outOfOrder();
      for (const executed of early < 0 ? all : all.slice(0, early)) {
        answer.add(yield* outcomeOf(executed, jobs[answer.count]!, runner));
        yield;
      }
    } else if (executor.sync !== undefined && !request.hasSynced) {
      // Another process may have run the command.
      yield executor.sync();
      request.hasSynced = true;
    } else {
      refused = refusal!;
      answer.refuse(refused);
      yield;
    }
  }
}

/** Starts the jobs that can run together. An undo or redo is alone, because it reads the log before its transaction. */
function* startGroup(
  jobs: readonly Job[],
  first: number,
  admit: (job: Job) => Admission,
  runner: JobRunner,
): Steps<Group> {
  const started: Promise<Executed>[] = [];
  while (first + started.length < jobs.length) {
    const job = started.length === 0 ? withoutPredecessor(jobs[first]!) : jobs[first + started.length]!;
    if (started.length > 0 && (isUndo(jobs[first]!) || isUndo(job))) break;
    job.request.context.check();
    const admission = admit(job);
    if (admission instanceof Promise) yield admission;
    else if (typeof admission !== 'string') return { started, refusal: admission };
    else {
      started.push(start(job, admission, runner));
      yield job.request.barrier;
    }
  }
  return { started };
}

function start(job: Job, admission: 'new' | 'repeated', { executor, bound }: JobRunner): Promise<Executed> {
  const running = executor.execute(job);
  // Avoid an unhandled rejection: the job may fail before anything awaits it.
  running.catch(() => undefined);
  job.request.context.onCommand?.(running);
  if (admission === 'new') bound.track(job, running);
  return running;
}

function isUndo({ command }: Job): boolean {
  return command.stack !== undefined;
}

function withoutPredecessor(job: Job): Job {
  return 'after' in job.call ? { ...job, call: { ...job.call, after: undefined } } : job;
}

/** Builds the outcome to send, filtered if needed: state machines store it whole, as does `hideInResults: false`. */
function* outcomeOf(executed: Executed, job: Job, { withholdRows }: JobRunner): Steps<CommandOutcome> {
  const { result, isFiltered } = executed;
  const { original } = result;
  const position = original === undefined ? executed.position : { ...executed.position, offset: original.offset };
  const { filter } = job;
  let { value, refusal } = result;
  if (withholdRows !== undefined) {
    if (refusal === undefined) value = yield* withholdRows(value, job, position, false);
    else if (refusal.data !== undefined)
      refusal = { ...refusal, data: yield* withholdRows(refusal.data, job, position, true) };
  }
  const outcome: CommandOutcome =
    refusal === undefined
      ? { status: 'accepted', position, value: filter === undefined || isFiltered ? value : filter(value) }
      : { status: 'rejected', position, ...filterRefusal(refusal, filter) };
  return result.kind === 'repeated' ? { ...outcome, repeated: true } : outcome;
}

function outOfOrder(): ProblemError {
  const detail = 'an earlier command of this client is missing: send all commands after `confirmed`, in order';
  return new ProblemError(409, { code: 'Conflict', reason: 'OutOfOrder', detail, path: 'commands.0.sequence' });
}
