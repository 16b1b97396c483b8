import { executeCall, type CallStore, type Execution } from '../../../commands/execute-call.js';
import { warnIfImpure } from '../../../commands/impure-commands.js';
import { isRefusedWrite, Rejection, rejectionReason } from '../../../commands/rejection.js';
import { infoOfCall } from '../../../commands/run-once.js';
import { cloneData, MemoirError, checkCommand } from '../../../core/facade.js';
import type { ErrorCode, Tables, Transaction, Warn } from '../../../core/facade.js';
import { internalsOf, REQUIRE_CONFIRMATION, RUN_AFTER_REBUILDS, WARN } from '../../../store/facade.js';
import { ProblemError } from '../http/problems.js';
import { EventLoader } from './event-loader.js';
import type { Executed, Job, Work } from './executor.js';
import { filterRefusal } from './result-filter.js';
import type { NameFields } from './unique-fields.js';

export interface WritableStore extends Pick<CallStore, 'transact'> {
  readonly lineage: string;
  /** Only stores on a shared log have it. */
  sync?(): Promise<void>;
  with(body: (tx: Transaction<Tables>) => number): { readonly result: number };
}

/** The store's failures that need the operator. Callers get only the status 503. */
const OUTAGES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['HistoryFull', 'LogRefused', 'OutcomeUnknown']);

/** Runs each command as a transaction of a store. */
export class StoreExecutor {
  readonly #store: WritableStore;
  readonly #calls: CallStore;
  readonly #onError: (error: unknown) => void;
  readonly #nameFields: NameFields;
  readonly #loader: EventLoader;
  readonly #warn: Warn | undefined;
  #isOutageReported = false;

  constructor(store: WritableStore, onError: (error: unknown) => void, nameFields: NameFields) {
    this.#store = store;
    this.#calls = {
      transact: (body, options) => store.transact(body, options),
      requireConfirmation: (body) => internalsOf(store)[REQUIRE_CONFIRMATION]?.(body) === true,
    };
    this.#onError = onError;
    this.#nameFields = nameFields;
    this.#loader = new EventLoader(store, onError);
    this.#warn = internalsOf(store)[WARN];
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

  async #commit(job: Job, work: Work): Promise<Executed> {
    try {
      const { offset, result } = await executeCall(this.#calls, this.#executionOf(job, work));
      this.#isOutageReported = false;
      return { result, position: { lineage: this.#store.lineage, offset }, isFiltered: result.kind !== 'repeated' };
    } catch (error) {
      this.#reportOutage(error);
      throw error;
    }
  }

  #executionOf({ command, call, record, filter, request }: Job, work: Work): Execution {
    let { hasSynced } = request;
    return {
      name: command.name,
      call,
      record,
      run: filter === undefined ? work.run : (tx) => filter(work.run(tx), tx),
      acceptedMeta: work.acceptedMeta,
      rejectedMeta: work.rejectedMeta,
      sync: () => {
        if (hasSynced) return undefined;
        return this.#store.sync?.().then(() => {
          hasSynced = true;
          request.hasSynced = true;
          return request.context.check();
        });
      },
      onFailure: (thrown) => {
        const error = work.explain?.(thrown) ?? thrown;
        if (!(error instanceof Rejection) && !isRefusedWrite(error)) this.#onError(error);
        if (error instanceof MemoirError && error.reason === 'ReleaseTooOld') throw needsNewerRelease();
        return error;
      },
      editRefusal: (refusal, error) =>
        filterRefusal(this.#nameFields(refusal, rejectionReason(error).violated, call.user), filter),
      notStored: outcomeNotStored,
    };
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

/** @param warn undefined for a store that memoir has not created */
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
