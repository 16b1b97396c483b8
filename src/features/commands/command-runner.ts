// Implements `store.run`. It checks and answers a call as `node.run` does, so that a program can move between them.

import { COMMAND_IDS } from '../../codecs/schema/table-roles.js';
import { checkInputSize } from '../../codecs/values/input-limits.js';
import { Cancellation, onAbort, unlessAborted } from '../../platform/async/abort.js';
import { messageOf } from '../../platform/error-message.js';
import { checkOptions, MemoirError } from '../../platform/errors.js';
import { platform, startTimer } from '../../platform/platform.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import type { GuardHandler } from '../../projections/rebuild-queues.js';
import type { EventParts } from '../events/events-feature.js';
import type { CommandResult, CommandRunOptions } from './command-types.js';
import type { CommandSettings } from './commands-feature.js';
import { executeCall, type CallStore, type Executed, type Execution } from './execute-call.js';
import { warnIfImpure } from './impure-commands.js';
import {
  callWithId,
  checkCallLimits,
  NODE_USER,
  PLAIN_ID_PREFIX,
  runInTransaction,
  TIMEOUT_MS,
  unknownCommand,
} from './own-calls.js';
import { Rejection, rejectionReason } from './rejection.js';
import type { IdCall, PlainCall } from './run-once.js';

type RunnerParts = EventParts & Pick<ProjectionParts, 'afterRebuilds'> & { readonly settings: CommandSettings };

interface RunnerStore extends CallStore {
  /** Only stores on a shared log have it. */
  readonly sync: (() => Promise<void>) | undefined;
}

/** What has become of an attempt so far. */
interface Progress {
  /** Aborts at the timeout, or with the caller's signal. The handler does not start afterwards. */
  readonly deadline: Cancellation;
  hasRun: boolean;
  hasSynced: boolean;
  failure?: { readonly error: unknown };
}

export class CommandRunner {
  readonly #parts: RunnerParts;
  readonly #store: RunnerStore;
  /** A call without an id gets a unique one, from which `newId` and `idFor` derive their UUIDs. */
  readonly #idPrefix = `${PLAIN_ID_PREFIX}${platform.lineage()}:`;
  #count = 0;

  constructor(parts: RunnerParts, store: RunnerStore) {
    this.#parts = parts;
    this.#store = store;
  }

  async run(name: string, input: unknown, options: CommandRunOptions = {}): Promise<CommandResult<unknown>> {
    const { commands, commandInputs } = this.#parts.settings;
    if (!commands.has(name)) throw unknownCommand(name, [...commands.keys()]);
    checkOptions('the call', options, ['timeoutMs', 'signal', 'id']);
    checkInputSize(`the input of ${name}`, input);
    const bytes = commandInputs.get(name)!.encode(input);
    const call = this.#callOf(name, input, options.id);
    const { timeoutMs = TIMEOUT_MS, signal } = options;
    checkCallLimits(timeoutMs, signal);

    // Each attempt has the whole timeout, so one that begins at the end of a wait still gets its outcome.
    const attempt = async (guard?: GuardHandler): Promise<CommandResult<unknown>> => {
      const deadline = new Cancellation();
      const progress: Progress = { deadline, hasRun: false, hasSynced: false };
      const own = this.#executionOf(name, call, bytes, progress);
      const execution: Execution = guard === undefined ? own : { ...own, run: (tx) => guard(() => own.run(tx)) };
      const abort = (): void => deadline.abort();
      const stops = [startTimer(timeoutMs, abort), onAbort(signal, abort)];
      try {
        const executed = await unlessAborted(executeCall(this.#store, execution), deadline, () => endedEarly(progress));
        return resultOf(executed, progress);
      } finally {
        for (const stop of stops) stop();
      }
    };
    return await (this.#parts.afterRebuilds?.(NODE_USER.id, attempt, { signal, timeoutMs }) ?? attempt());
  }

  #callOf(name: string, input: unknown, id: unknown): IdCall | PlainCall {
    if (id === undefined) return { user: NODE_USER, id: `${this.#idPrefix}${this.#count++}`, isPlain: true };
    const call = callWithId(name, this.#parts.settings.commands.get(name)!, input, id);
    if (this.#parts.engine.tables.has(COMMAND_IDS)) return call;
    throw new MemoirError('OptionInvalid', 'a command with an id needs sessionTables() among the tables of the store');
  }

  #executionOf(name: string, call: IdCall | PlainCall, bytes: Uint8Array, progress: Progress): Execution {
    const { commands, commandInputs, callRecorder, development, warn } = this.#parts.settings;
    const definition = commands.get(name)!;
    const inputs = commandInputs.get(name)!;
    // Each run decodes its own input, since a handler may modify it and then run again.
    const decode = (): unknown => inputs.decode(inputs.version, bytes);
    return {
      name,
      call,
      record: callRecorder?.record(name, call, decode()),
      run(tx) {
        if (progress.deadline.aborted) throw new MemoirError('Aborted', 'the call has ended');
        progress.hasRun = true;
        const run = (): unknown => runInTransaction(tx, definition, decode(), call.id);
        return development ? warnIfImpure(warn, { name, definition }, run) : run();
      },
      sync: () => {
        if (progress.hasSynced) return undefined;
        progress.hasSynced = true;
        return this.#store.sync?.();
      },
      onFailure(error) {
        progress.failure ??= { error };
        return error;
      },
      notStored: (cause) =>
        new MemoirError('RowInvalid', `its outcome cannot be stored: ${messageOf(cause)}`, { cause }),
    };
  }
}

/** @throws the `Rejection` of a call that was refused */
function resultOf({ offset, result }: Executed, { failure }: Progress): CommandResult<unknown> {
  const { kind, value, refusal } = result;
  // A reused id belongs to another command, so its refusal is no earlier outcome.
  const mark = kind === 'repeated' && refusal?.reason !== 'IdReused' ? { repeated: true as const } : undefined;
  if (refusal === undefined) return { value, offset, ...mark };
  const { code, data, userMessage } = refusal;
  const own = kind === 'new' ? failure : undefined;
  const message = own === undefined ? (refusal.message ?? code) : rejectionReason(own.error).message;
  // The cause has the stack of a handler's bug.
  const cause = own === undefined || own.error instanceof Rejection ? undefined : { cause: own.error };
  throw Object.assign(new Rejection(code, message, data, { userMessage }), mark, cause);
}

function endedEarly({ hasRun }: Progress): MemoirError {
  const why = 'the call has timed out, or was aborted';
  if (!hasRun) return new MemoirError('LogRefused', `the command was not run: ${why}`);
  const advice = 'Repeat it only if it has an `id`, or its handler recognizes a repetition';
  return new MemoirError('OutcomeUnknown', `the command may have run, or may still: ${why}. ${advice}`);
}
