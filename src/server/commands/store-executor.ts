import { Rejection } from '../../commands/rejection.js';
import { idOfCall, metaOfCall, refusalAfter, runOnce, type CallResult } from '../../commands/run-once.js';
import { MemoirError } from '../../entries/index.js';
import type { ErrorCode, Meta, Tables, Transaction } from '../../entries/index.js';
import { callInfo } from '../../protocol/caller.js';
import { ProblemError } from '../http/problems.js';
import type { Executed, Job } from './executor.js';

interface Committed {
  readonly offset: number;
  readonly result: CallResult;
}

export interface WritableStore {
  readonly lineage: string;
  transact(body: (tx: Transaction<Tables>) => CallResult, options: { meta: Meta }): Committed | Promise<Committed>;
}

/** These say nothing about a command. Its outcome stays open, and the client sends it again. */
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

/** A command can meet these in normal use, so they are not reported to the operator. */
const REFUSED_WRITES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['Conflict', 'RowNotFound', 'UniqueViolation']);

/** Runs each command as a transaction of a store. */
export class StoreExecutor {
  readonly #store: WritableStore;
  readonly #onError: (error: unknown) => void;

  constructor(store: WritableStore, onError: (error: unknown) => void) {
    this.#store = store;
    this.#onError = onError;
  }

  async execute({ command, input, call }: Job): Promise<Executed> {
    const progress: { hasStarted: boolean; thrown?: { readonly error: unknown } } = { hasStarted: false };
    const body = (tx: Transaction<Tables>): CallResult => {
      progress.hasStarted = true;
      const run = () => command.definition.handler(tx, input as never, callInfo(call.user, idOfCall(call), tx.at));
      try {
        return runOnce(tx, call, run);
      } catch (error) {
        progress.thrown = { error };
        throw error;
      }
    };
    try {
      const pending = this.#store.transact(body, { meta: metaOfCall(command.name, call) });
      if (progress.thrown === undefined) {
        const { offset, result } = await pending;
        return { result, position: { lineage: this.#store.lineage, offset } };
      }
      // A durable store rejects only after its next sync. Recording the refusal now lets the next command share that.
      (pending as Promise<unknown>).catch(() => undefined);
      throw progress.thrown.error;
    } catch (error) {
      if (!progress.hasStarted || (error instanceof MemoirError && STORE_FAILURES.has(error.code))) throw error;
      if (!isExpected(error)) this.#onError(error);
      if (error instanceof MemoirError && error.reason === 'ReleaseTooOld') throw needsNewerRelease();
      const refusal = refusalAfter(call, error);
      if (refusal === undefined) throw new MemoirError('LogRefused', 'an outcome cannot be stored', { cause: error });
      return await this.execute({ command, input, call: { ...call, refusal } });
    }
  }
}

/** The outcome stays open, and the client sends the command again. */
function needsNewerRelease(): ProblemError {
  const detail = 'only a newer release of the server can run this command: send it again later';
  return new ProblemError(503, { code: 'SchemaIncompatible', detail });
}

function isExpected(error: unknown): boolean {
  if (!(error instanceof MemoirError)) return error instanceof Rejection;
  return REFUSED_WRITES.has(error.code) || error.reason === 'ReferenceViolation';
}
