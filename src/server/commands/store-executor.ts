import { Rejection } from '../../fsm/rejection.js';
import { idOfCall, refusalOf, runOnce, type CallResult } from '../../fsm/run-once.js';
import { MemoirError } from '../../index.js';
import type { ErrorCode, Meta, Tables, Transaction } from '../../index.js';
import { callInfo } from '../../protocol/caller.js';
import type { Refusal } from '../../protocol/commands.js';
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

  async execute(job: Job): Promise<Executed> {
    const { command, input, call } = job;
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
      const pending = this.#store.transact(body, { meta: metaOf(job) });
      if (progress.thrown === undefined) {
        const { offset, result } = await pending;
        return { result, position: { lineage: this.#store.lineage, offset } };
      }
      // A durable store rejects only after its next sync. Recording the refusal now lets the next command share that.
      (pending as Promise<unknown>).catch(() => undefined);
      throw progress.thrown.error;
    } catch (error) {
      if (!progress.hasStarted || (error instanceof MemoirError && STORE_FAILURES.has(error.code))) throw error;
      return await this.execute({ command, input, call: { ...call, refusal: this.#refusalAfter(job, error) } });
    }
  }

  #refusalAfter({ call: { refusal } }: Job, error: unknown): Refusal {
    if (!isExpected(error)) this.#onError(error);
    if (refusal === undefined) return refusalOf(error);
    // The refusal itself could not be stored. Its data may be too large, or not plain.
    if (refusal.data !== undefined) return { code: refusal.code };
    throw new MemoirError('LogRefused', 'the outcome of a command cannot be stored', { cause: error });
  }
}

function isExpected(error: unknown): boolean {
  if (!(error instanceof MemoirError)) return error instanceof Rejection;
  return REFUSED_WRITES.has(error.code) || error.reason === 'ReferenceViolation';
}

/** A refusal has no `actor`: there is nothing in it that the user could undo. */
function metaOf({ command, call: { user, refusal } }: Job): Meta {
  if (refusal === undefined) return { actor: String(user.id), command: command.name };
  return { code: refusal.code, command: command.name, outcome: 'rejected' };
}
