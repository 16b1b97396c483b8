// Implements `store.run`. It checks and answers a call as `node.run` does, so that a program can move between them.

import { COMMAND_IDS } from '../codecs/schema/table-roles.js';
import { checkInputSize } from '../codecs/values/input-limits.js';
import { Cancellation, onAbort, unlessAborted } from '../platform/async/abort.js';
import { messageOf } from '../platform/error-message.js';
import { checkOptions, MemoirError } from '../platform/errors.js';
import { platform, startTimer } from '../platform/platform.js';
import type { ProjectionParts } from '../projections/projections-feature.js';
import type { GuardHandler } from '../projections/rebuild-queues.js';
import { checkCommand } from '../txn/body-result.js';
import type { EventParts } from './events/events-feature.js';
import type { CommandResult, CommandRunOptions } from './command-types.js';
import type { CommandSettings } from './commands-feature.js';
import { executeCall, type CallStore, type CallWork, type Executed, type Execution } from './execute-call.js';
import { warnIfImpure } from './impure-commands.js';
import { callWithId, checkCallLimits, NODE_USER, PLAIN_ID_PREFIX, TIMEOUT_MS, unknownCommand } from './own-calls.js';
import { Rejection, rejectionReason } from './rejection.js';
import type { RememberedOutcomes } from './remembered-outcomes.js';
import { infoOfCall, type Call, type IdCall, type PlainCall } from './run-once.js';

type RunnerParts = EventParts &
  Pick<ProjectionParts, 'afterRebuilds'> & {
    readonly settings: CommandSettings;
    readonly outcomes: RememberedOutcomes;
  };

/** What has become of an attempt so far. */
interface Progress {
  /** Aborts at the timeout, or with the caller's signal. The handler does not start afterwards. */
  readonly deadline: Cancellation;
  hasRun: boolean;
  hasSynced: boolean;
  failure?: { readonly error: unknown };
}

/** A call whose input is checked and encoded. */
export interface EncodedCall {
  readonly name: string;
  readonly call: Call | PlainCall;
  /** The version of the command that the input was encoded for. */
  readonly version: number;
  readonly input: Uint8Array;
}

/** A call that has its outcome, and the first error of its handler. */
export interface Ended extends Executed {
  readonly failure?: Progress['failure'] | undefined;
}

/** The store that a call runs on. */
export interface CallHost extends CallStore {
  /** Only stores on a shared log have it. */
  readonly sync?: (() => Promise<void>) | undefined;
  /** Gets the first error of the handler, before its refusal is committed. */
  onFailure?(error: unknown): void;
}

export class CommandRunner {
  readonly #parts: RunnerParts;
  readonly #inputs: CommandSettings['commandInputs'];
  /** A call without an id gets a unique one, from which `newId` and `idFor` derive their UUIDs. */
  readonly #idPrefix = `${PLAIN_ID_PREFIX}${platform.lineage()}:`;
  #count = 0;

  constructor(parts: RunnerParts, inputs = parts.settings.commandInputs) {
    this.#parts = parts;
    this.#inputs = inputs;
  }

  /** @throws `OptionInvalid`, `RowInvalid` */
  encode(name: string, given: unknown, options: CommandRunOptions): EncodedCall {
    const { commands } = this.#parts.settings;
    if (!commands.has(name)) throw unknownCommand(name, [...commands.keys()]);
    checkOptions('the call', options, ['timeoutMs', 'signal', 'id']);
    checkInputSize(`the input of ${name}`, given);
    const inputs = this.#inputs.get(name)!;
    const input = inputs.encode(given);
    return { name, call: this.#callOf(name, given, options.id), version: inputs.version, input };
  }

  /** @param work default: the handler of the command */
  execute(
    encoded: EncodedCall,
    options: Omit<CommandRunOptions, 'id'>,
    host: CallHost,
    work?: CallWork,
  ): Promise<Ended> {
    const { timeoutMs = TIMEOUT_MS, signal } = options;
    checkCallLimits(timeoutMs, signal);

    // Each attempt has the whole timeout, so one that begins at the end of a wait still gets its outcome.
    const attempt = async (guard?: GuardHandler): Promise<Ended> => {
      const deadline = new Cancellation();
      const progress: Progress = { deadline, hasRun: false, hasSynced: false };
      const own = this.#executionOf(encoded, progress, host, work);
      const execution: Execution = guard === undefined ? own : { ...own, run: (tx) => guard(() => own.run(tx)) };
      const abort = (): void => deadline.abort();
      const stops = [startTimer(timeoutMs, abort), onAbort(signal, abort)];
      try {
        const executed = await unlessAborted(executeCall(host, execution), deadline, () => endedEarly(progress));
        const { offset, result, appended } = executed;
        return { offset, result, appended, failure: progress.failure };
      } finally {
        for (const stop of stops) stop();
      }
    };
    const caller = encoded.call.user === NODE_USER ? encoded : String(encoded.call.user.id);
    return this.#parts.afterRebuilds?.(caller, attempt, { signal, timeoutMs }) ?? attempt();
  }

  #callOf(name: string, input: unknown, id: unknown): IdCall | PlainCall {
    if (id === undefined) return { user: NODE_USER, id: `${this.#idPrefix}${this.#count++}`, isPlain: true };
    const { settings, outcomes } = this.#parts;
    const call = callWithId(name, settings.commands.get(name)!, input, id, outcomes.retention.idMs);
    if (this.#parts.engine.tables.has(COMMAND_IDS)) return call;
    throw new MemoirError('OptionInvalid', 'a command with an id needs sessionTables() among the tables of the store');
  }

  #executionOf(encoded: EncodedCall, progress: Progress, host: CallHost, work: CallWork | undefined): Execution {
    const { name, call, version, input } = encoded;
    const { settings, logKind, committer, outcomes } = this.#parts;
    const { commands, callRecorder, warn } = settings;
    const definition = commands.get(name)!;
    const inputs = this.#inputs.get(name)!;
    // Each run decodes its own input, since a handler may modify it and then run again.
    const decode = (): unknown => inputs.decode(version, input);
    const record = work ? undefined : callRecorder?.record(name, call, call.refusal ? undefined : decode());
    const entryNow = () => logKind.node?.entryAt(committer.head + 1);
    const recorded = record && entryNow();
    return {
      name,
      call,
      record: recorded ? { ...record, entry: recorded } : record,
      acceptedMeta: work?.acceptedMeta,
      rejectedMeta: work?.rejectedMeta,
      index: () => entryNow()?.index,
      run(tx) {
        if (progress.deadline.aborted) throw new MemoirError('Aborted', 'the call has ended');
        // The leader of a cluster also runs the calls of servers, which have checked their users' room.
        if ('digest' in call && call.user.id === NODE_USER.id) outcomes.checkRoom(tx.at);
        progress.hasRun = true;
        if (work !== undefined) return work.run(tx);
        const entry = entryNow();
        const info = infoOfCall({ ...call, user: { ...call.user } }, tx.at, entry?.index, entry?.term);
        // Decode outside the watch, so that an impure upcast is not blamed on the handler.
        const decoded = decode() as never;
        const run = (): unknown => checkCommand(tx, definition.handler(tx, decoded, info));
        return warnIfImpure(warn, { name, definition }, run);
      },
      sync: () => {
        if (progress.hasSynced) return undefined;
        progress.hasSynced = true;
        return host.sync?.();
      },
      onFailure(thrown) {
        const error = work?.explain?.(thrown) ?? thrown;
        if (progress.failure === undefined) host.onFailure?.(error);
        progress.failure ??= { error };
        return error;
      },
      notStored: (cause) =>
        new MemoirError('RowInvalid', `its outcome cannot be stored: ${messageOf(cause)}`, { cause }),
    };
  }
}

/** @throws the `Rejection` of a call that was refused */
export function resultOfCall({ offset, result, appended, failure }: Ended): CommandResult<unknown> {
  const { kind, value, refusal, original } = result;
  // A reused id belongs to another command, so its refusal is no earlier outcome.
  const mark = kind === 'repeated' && refusal?.reason !== 'IdReused' ? { repeated: true as const } : undefined;
  if (refusal === undefined) {
    if (mark === undefined) return { value, offset, ...(appended === false && { appended }) };
    return {
      value,
      offset: original?.offset ?? offset,
      ...mark,
      ...(original === undefined && { hasLaterOffset: true }),
    };
  }
  const { code, data, userMessage, reason } = refusal;
  // The command may have been accepted, which a Rejection would deny.
  if (reason === 'ResultDeleted')
    throw Object.assign(new MemoirError('OffsetCompacted', refusal.message!, { reason }), { data });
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
