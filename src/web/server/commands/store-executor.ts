import { isRefusedWrite, Rejection, rejectionReason } from '../../../features/commands/rejection.js';
import { infoOfCall, metaOfCall, refusalAfter, runOnce, type CallResult } from '../../../features/commands/run-once.js';
import {
  cloneData,
  MemoirError,
  checkCommand,
  RECORDING,
  type ErrorCode,
  type Meta,
  type Tables,
  type Transaction,
  type Warn,
} from '../../../core/facade.js';
import { DEVELOPMENT_WARN, internalsOf, REQUIRE_CONFIRMATION, runOf, smallerRecording } from '../../../store/facade.js';
import { RUN_AFTER_REBUILDS } from '../../../store/facade.js';
import { ProblemError } from '../http/problems.js';
import { EventLoader } from './event-loader.js';
import type { Executed, Job, Work } from './executor.js';
import { warnIfImpure } from './impure-commands.js';
import { filterRefusal } from './result-filter.js';
import type { NameFields } from './unique-fields.js';

interface Committed {
  readonly offset: number;
  readonly result: CallResult;
}

export interface WritableStore {
  readonly lineage: string;
  /** Only stores on a shared log have it. */
  sync?(): Promise<void>;
  with(body: (tx: Transaction<Tables>) => number): { readonly result: number };
  transact(body: (tx: Transaction<Tables>) => CallResult, options: { meta: Meta }): Committed | Promise<Committed>;
}

/** Failures of the store, not of the command. No outcome is stored, and the client sends the command again. */
const STORE_FAILURES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'Aborted',
  'Defect',
  'HistoryFull',
  'LogRefused',
  'OutcomeUnknown',
  'PendingFull',
  'ProjectionStale',
  'StoreClosed',
]);

/** The store's failures that need the operator. Callers get only the status 503. */
const OUTAGES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['HistoryFull', 'LogRefused', 'OutcomeUnknown']);

/** Runs each command as a transaction of a store. */
export class StoreExecutor {
  readonly #store: WritableStore;
  readonly #onError: (error: unknown) => void;
  readonly #nameFields: NameFields;
  readonly #loader: EventLoader;
  readonly #warn: Warn | undefined;
  #isOutageReported = false;

  constructor(store: WritableStore, onError: (error: unknown) => void, nameFields: NameFields) {
    this.#store = store;
    this.#onError = onError;
    this.#nameFields = nameFields;
    this.#loader = new EventLoader(store, onError);
    this.#warn = internalsOf(store)[DEVELOPMENT_WARN]?.();
  }

  /** The time that the next transaction gets. Uses a dry run, since a store does not expose its `clock`. */
  now(): number {
    return this.#store.with((tx) => tx.at).result;
  }

  /** @param work by default, the handler of the command */
  execute(job: Job, work = handlerWork(job, this.#warn)): Promise<Executed> {
    const { context } = job.request;
    const attempt = (own: Work) =>
      this.#loader.execute(job.request, own, (withEvents) => this.#commit(job, withEvents));
    const afterRebuilds = internalsOf(this.#store)[RUN_AFTER_REBUILDS]?.();
    if (afterRebuilds === undefined) return attempt(work);
    return afterRebuilds(
      context.userId,
      (guard) => attempt({ ...work, run: (tx) => guard(() => work.run(tx)) }),
      context,
    );
  }

  /** Runs a job in a transaction. @param record the job's command record, or a smaller one if that was too large */
  async #commit(job: Job, work: Work, { record }: Pick<Job, 'record'> = job): Promise<Executed> {
    const { call, filter, request } = job;
    const { hasSynced } = request;
    const progress: { tx?: Transaction<Tables>; thrown?: { readonly error: unknown } | undefined } = {};
    const body = (tx: Transaction<Tables>): CallResult => {
      progress.tx = tx;
      progress.thrown = undefined;
      try {
        return runOnce(tx, call, () => (filter === undefined ? work.run(tx) : filter(work.run(tx), tx)));
      } catch (error) {
        progress.thrown = { error };
        throw error;
      }
    };
    const isConfirmed = internalsOf(this.#store)[REQUIRE_CONFIRMATION]?.(body) === true;
    try {
      const pending = this.#store.transact(body, { meta: metaOfJob(job, work, record) });
      if (progress.thrown === undefined) {
        const { offset, result } = await pending;
        this.#isOutageReported = false;
        return { result, position: { lineage: this.#store.lineage, offset }, isFiltered: result.kind !== 'repeated' };
      }
      // A durable store rejects only after its next sync. Recording the refusal now lets the next command share that.
      (pending as Promise<unknown>).catch(() => undefined);
      throw progress.thrown.error;
    } catch (thrown) {
      if (record !== undefined && progress.thrown === undefined && mayBeDueToMeta(thrown))
        return await this.#commit(job, work, { record: smallerRecording(record) });
      if (progress.tx === undefined || (thrown instanceof MemoirError && STORE_FAILURES.has(thrown.code))) {
        this.#reportOutage(thrown);
        throw thrown;
      }
      if (this.#store.sync !== undefined && !isConfirmed && !hasSynced && call.refusal === undefined) {
        // Sync and retry: the error was not checked against the log, so the command may have read stale rows.
        await this.#store.sync();
        request.hasSynced = true;
        request.context.check();
        return await this.#commit(job, work);
      }
      const error = work.explain?.(thrown) ?? thrown;
      if (!(error instanceof Rejection) && !isRefusedWrite(error)) this.#onError(error);
      if (error instanceof MemoirError && error.reason === 'ReleaseTooOld') throw needsNewerRelease();
      const refusal = refusalAfter(call, error);
      if (refusal === undefined) throw outcomeNotStored();
      const named = this.#nameFields(refusal, rejectionReason(error).violated, call.user);
      const refused = job.record && { ...job.record, run: job.record.run ?? runOf(progress.tx) };
      return await this.#commit(
        { ...job, call: { ...call, refusal: filterRefusal(named, filter) }, record: refused },
        work,
      );
    }
  }

  /**
   * Reports an outage once, until a command succeeds again. Skips shared logs, which refuse writes in each takeover.
   */
  #reportOutage(error: unknown): void {
    const isOutage = error instanceof MemoirError && OUTAGES.has(error.code) && this.#store.sync === undefined;
    if (!isOutage || this.#isOutageReported) return;
    this.#isOutageReported = true;
    this.#onError(error);
  }
}

function metaOfJob({ command, call }: Job, work: Work, record: Job['record']): Meta {
  const meta: Record<string, unknown> = metaOfCall(command.name, call);
  if (record !== undefined) meta[RECORDING] = record;
  return Object.assign(meta, call.refusal === undefined ? work.acceptedMeta : work.rejectedMeta);
}

function mayBeDueToMeta(error: unknown): boolean {
  return error instanceof MemoirError && (error.code === 'BatchTooLarge' || error.code === 'MetaInvalid');
}

/** @param warn undefined in production */
function handlerWork({ command, input, call, record }: Job, warn: Warn | undefined): Work {
  // Clone a recorded input for each run, since a handler may mutate it and then run again.
  const inputOfRun = () => (record === undefined ? input : cloneData(input));
  const run: Work['run'] = (tx) =>
    checkCommand(tx, command.definition.handler(tx, inputOfRun() as never, infoOfCall(call, tx.at)));
  return { run: warn === undefined ? run : (tx) => warnIfImpure(warn, command, () => run(tx)) };
}

/** A 503 error. No outcome is stored, so the client sends the command again. */
function needsNewerRelease(): ProblemError {
  const detail = 'only a newer release of the server can run this command: send it again later';
  return new ProblemError(503, { code: 'SchemaIncompatible', detail });
}

function outcomeNotStored(): ProblemError {
  const detail = 'the outcome of a command cannot be stored, for example because the store has reached its limits';
  return new ProblemError(503, { code: 'LogRefused', detail });
}
