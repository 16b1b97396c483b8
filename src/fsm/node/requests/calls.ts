// Runs commands on the leader, as ordinary transactions.
//
// The answer to a forwarded call travels in the entry of its batch. So it reaches the caller also if this node fails,
// and a later claim without it proves that the call has not run.

import { copyPlain, equalPlain, json, MemoirError, plainToJson, type Abort } from '../../../core/facade.js';
import { CommandInputCoder } from '../../../commands/command-input.js';
import { CommandRunner, type CallHost, type EncodedCall, type Ended } from '../../../commands/command-runner.js';
import type { AnyUndoOptions, CommandRunOptions } from '../../../commands/command-types.js';
import type { CallWork, Executed } from '../../../commands/execute-call.js';
import { NODE_USER, TIMEOUT_MS } from '../../../commands/own-calls.js';
import { Rejection, rejectionReason, type RejectionReason } from '../../../commands/rejection.js';
import type { Call, CallResult } from '../../../commands/run-once.js';
import {
  COMMAND_STACKS,
  namesInAllReleases,
  plainFromJson,
  toMemoirError,
  undoWork,
  type CommandStacks,
  type ReplicatedStore,
  type UndoRequest,
} from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import { wasNotRun } from '../refusals.js';
import type { Group } from '../replication/messages.js';
import { Deadlines } from '../runtime.js';
import type { CallHeader, ForwardedCalls } from './request-types.js';
import { sentError, type SentError } from './requests.js';

type CallsHost = Pick<NodeState, 'hasLogRelease' | 'runtime' | 'state'>;

interface ServedCall {
  readonly call: Call;
  /** The fingerprint of the schema with which the server hides fields. */
  readonly schema: string;
}

/** The outcome of a call, as plain data. `reason` says why its handler has failed. */
export interface CallOutcome extends Executed {
  readonly index: number;
  readonly reason?: Omit<RejectionReason, 'data' | 'userMessage'> | undefined;
  /** True if the call of a server has run under another schema than the server's. */
  readonly hasOtherSchema?: true | undefined;
}

/** An outcome whose result is encoded as text, or the error of a call that has none. */
export type Forwarded = (Omit<CallOutcome, 'result'> & { readonly result: string }) | { readonly error: SentError };

/** An input that a server has checked, and its version if that is not the current one. */
export interface CheckedInput {
  readonly input: unknown;
  readonly version?: number;
}

/** The input of a command that every server has. Without `undo`, it only stores its outcome. */
export interface BuiltInInput {
  readonly undo?: Omit<UndoRequest, 'user'> & { readonly name: string };
}

/** The version that marks such a command. */
const BUILT_IN = 0;

/** The part of a caller's timeout for which the leader holds its call. The refusal then arrives in time. */
const HELD_SHARE = 0.8;

/** The longest delay of a timer, in ms. */
const DELAY_MAX = 2 ** 31 - 1;

/** A call whose caller has given a timeout. */
interface TimedCall extends EncodedCall {
  readonly timeoutMs?: number;
}

/** In place of a digest, which omits refinements: the leader, which has another release, must run its own schema. */
const UNCHECKED = 2 ** 32;

export class Calls {
  readonly #host: CallsHost;
  readonly #store: ReplicatedStore;
  readonly #deadlines: Deadlines;
  readonly #runner: CommandRunner;
  /** They encode JSON whatever the codec of the folder is, because another release can read that. */
  readonly #inputs: ReadonlyMap<string, CommandInputCoder>;
  /** By the id of a batch that waits for the cluster. */
  readonly #answers = new Map<string, { readonly process: string; readonly text: string }>();
  #stacks: CommandStacks | undefined;

  constructor(host: CallsHost, store: ReplicatedStore) {
    const { commands, rules, warn } = store.parts.settings;
    this.#host = host;
    this.#store = store;
    this.#deadlines = new Deadlines(host.runtime);
    this.#inputs = new Map(
      Array.from(commands, ([name, one]) => [name, new CommandInputCoder(name, one, { codec: json, rules, warn })]),
    );
    this.#runner = new CommandRunner(store.parts, this.#inputs);
  }

  encode(name: string, input: unknown, options: CommandRunOptions): TimedCall {
    const encoded = this.#runner.encode(name, input, options);
    return options.timeoutMs === undefined
      ? encoded
      : { ...encoded, timeoutMs: Math.min(options.timeoutMs, DELAY_MAX) };
  }

  /** For a server, which has checked the input. A refused call has none. */
  encodeChecked(name: string, call: Call, { input, version: older }: CheckedInput): EncodedCall {
    if (!this.#hasAllow(name))
      throw new MemoirError('DefinitionInvalid', `${name} lacks \`allow\`: give openNode the same command as serve`);
    const coder = this.#inputs.get(name)!;
    const version = older ?? coder.version;
    const bytes = call.refusal ? new Uint8Array() : coder.encodeOutput(input, version);
    return { name, call: this.#withOtherNames(withPlainUser(call)), version, input: bytes };
  }

  encodeBuiltIn(name: string, call: Call, input: BuiltInInput): EncodedCall {
    return {
      name,
      call: withPlainUser(call),
      version: BUILT_IN,
      input: new TextEncoder().encode(JSON.stringify(input)),
    };
  }

  headerOf(number: number, { name, version, call, input, timeoutMs }: TimedCall): CallHeader {
    const sent = call.user === NODE_USER ? call : plainToJson(copyPlain({ call, schema: this.#schema }, 'RowInvalid'));
    const coder = this.#inputs.get(name);
    // A schema that transforms its input may refuse its own output, so the leader's refusal would prove nothing.
    const needsCheck = !this.#host.hasLogRelease && version === coder?.version && coder.acceptsAgain(input);
    const header = [number, name, version, needsCheck ? UNCHECKED : (coder?.digest ?? 0), sent] as const;
    return timeoutMs === undefined ? header : [...header, timeoutMs];
  }

  /** Runs a call of this node. */
  async runOwn(encoded: EncodedCall, signal: Abort): Promise<CallOutcome & Ended> {
    const { indexBase } = this.#store;
    const { offset, result, failure } = await this.#execute(
      encoded,
      { timeoutMs: Infinity, signal },
      this.#host.state.term,
    );
    return { offset, result, failure, index: offset + indexBase, reason: failure && reasonOf(failure.error) };
  }

  /** Returns the answers of the calls that have made no batch, as a JSON list. */
  async runForwarded({ process, term, calls }: ForwardedCalls, inputs: readonly Uint8Array[]): Promise<string> {
    const answers = await Promise.all(calls.map((header, i) => this.#runForwarded(process, term, header, inputs[i]!)));
    return `[${answers.filter((text) => text !== undefined).join()}]`;
  }

  /** For `Group.answers`. @param ids those of the batches in the group */
  answersOf(ids: readonly string[]): Group['answers'] {
    const found = this.#answers.size === 0 ? [] : ids.flatMap((id) => this.#answers.get(id) ?? []);
    if (found.length === 0) return undefined;
    const lists = Map.groupBy(found, ({ process }) => process).entries();
    return Object.fromEntries(lists.map(([process, all]) => [process, `[${all.map(({ text }) => text).join()}]`]));
  }

  get #schema(): string {
    return this.#store.parts.written().schema.fingerprint;
  }

  /** Makes a leader of another release keep the hidden fields under its own names. */
  #withOtherNames(call: Call): Call {
    const { hidden } = call;
    if (hidden === undefined || this.#store.hasLogRelease) return call;
    const others = namesInAllReleases(this.#store.parts.settings.releases!, hidden)
      .filter(({ own }) => hidden.some(([table]) => table === own))
      .flatMap((one) => one.names.flatMap((table) => one.hidden.map((field) => [table, field] as const)));
    return { ...call, hidden: [...hidden, ...others] };
  }

  async #runForwarded(process: string, term: number, header: CallHeader, input: Uint8Array) {
    const [number, name, version, digest, sent, timeoutMs = TIMEOUT_MS] = header;
    const served = typeof sent === 'string' ? (plainFromJson(JSON.parse(sent)) as ServedCall) : undefined;
    const hasOtherSchema = (served !== undefined && served.schema !== this.#schema) || undefined;
    const last: { id?: string | undefined; text?: string } = {};
    const onOutcome: OnOutcome = (outcome, id) => {
      const index = outcome.offset + this.#store.indexBase;
      last.text = JSON.stringify({ number, ...outcome, index, hasOtherSchema, result: plainToJson(outcome.result) });
      if (last.id !== undefined) this.#answers.delete(last.id);
      if (id !== undefined) this.#answers.set(id, { process, text: last.text });
      last.id = id;
    };
    try {
      const call = served?.call ?? { ...(sent as EncodedCall['call']), user: NODE_USER };
      const encoded = { name, call, version, input };
      if (version !== BUILT_IN && call.refusal === undefined) {
        this.#checkUnderstood(encoded, digest);
        // If only the release of the server has `allow`, this handler would run for every user.
        if (served !== undefined && !this.#hasAllow(name))
          throw releaseInactive(`does not declare who may run the command ${name}`);
      }
      // The runner's own timer would not follow the time of a simulation.
      using signal = this.#deadlines.start({ timeoutMs: Math.ceil(timeoutMs * HELD_SHARE) });
      await this.#execute(encoded, { timeoutMs: Infinity, signal }, term, onOutcome);
    } catch (error) {
      return failedAnswer(number, error);
    }
    return last.id === undefined ? last.text : undefined;
  }

  #execute(encoded: EncodedCall, options: CommandRunOptions, term: number, onOutcome?: OnOutcome): Promise<Ended> {
    const run = (work?: CallWork) =>
      this.#runner.execute(encoded, options, this.#hostOf(encoded, term, onOutcome), work);
    if (encoded.version !== BUILT_IN) return run();
    const { undo } = JSON.parse(new TextDecoder().decode(encoded.input)) as BuiltInInput;
    return undo === undefined ? run({ run: () => undefined }) : this.#undoWork(encoded, undo).then(run);
  }

  #undoWork({ call: { user } }: EncodedCall, undo: NonNullable<BuiltInInput['undo']>): Promise<CallWork> {
    const { parts, store } = this.#store;
    const all = Array.from(
      parts.settings.commands,
      ([name, { options }]) => [name, options as AnyUndoOptions] as const,
    );
    const options = new Map(all.filter(([, one]) => 'canUndo' in one));
    if (options.size === 0) return Promise.resolve({ run: refuseUndo });
    this.#stacks ??= store[COMMAND_STACKS]({ undoable: new Set(options.keys()), undo: undo.name });
    return undoWork(this.#stacks, options, { ...undo, user });
  }

  /** Refuses a call of another release that this one would read differently. The caller tries again. */
  #checkUnderstood({ name, version, input }: EncodedCall, digest: number): void {
    const coder = this.#inputs.get(name);
    if (version === coder?.version && digest === coder.digest) return;
    try {
      if (coder !== undefined && version <= coder.version) {
        const decoded = coder.decode(version, input);
        if (version < coder.version) return;
        const isAccepted = digest !== UNCHECKED || coder.acceptsAgain(input);
        if (isAccepted && equalPlain(coder.encodeOutput(decoded, version), input)) return;
      }
    } catch {
      // The input does not fit the schemas of this release.
    }
    const problem = coder === undefined ? 'lacks the command' : 'cannot read this input of the command';
    throw releaseInactive(`${problem} ${name}`);
  }

  #hasAllow(name: string): boolean {
    const { options } = this.#store.parts.settings.commands.get(name)!;
    return (options as { readonly allow?: unknown }).allow !== undefined;
  }

  #hostOf({ call }: EncodedCall, term: number, onOutcome?: OnOutcome): CallHost {
    const { parts, store } = this.#store;
    let reason: CallOutcome['reason'];
    return {
      requireConfirmation: () => true,
      onFailure(error) {
        // After a rollback, the call keeps its id for a newer release.
        if (error instanceof MemoirError && error.reason === 'ReleaseTooOld')
          throw new MemoirError('LogRefused', error.message, { reason: 'ReleaseInactive', cause: error });
        reason = reasonOf(error);
      },
      transact: async (body, { meta, evenEmpty }) => {
        let batchId: string | undefined;
        const run: typeof body = (tx) => {
          if (this.#host.state.term !== term) throw new MemoirError('Aborted', 'the leader has changed');
          const result = travellingResult(body(tx));
          const { offset, id } = parts.transactions.open!;
          batchId = id;
          onOutcome?.({ offset, result, reason }, id);
          return result;
        };
        // An accepted call always gets a batch, so that no other call gets its index.
        const needsBatch = evenEmpty || ('isPlain' in call && meta['outcome'] !== 'rejected');
        try {
          const done = await store.transact(run, { meta, evenEmpty: needsBatch });
          const executed = { offset: done.offset, result: done.result };
          if ('appended' in done) onOutcome?.({ ...executed, reason });
          return executed;
        } finally {
          // The answer outlives a call that times out: a batch without it would let the caller run the command again.
          if (batchId !== undefined) this.#answers.delete(batchId);
        }
      },
    };
  }
}

/** Gets the id of the batch before that is proposed, and is called again if there is no batch. */
type OnOutcome = (outcome: Omit<CallOutcome, 'index'>, id?: string) => void;

function releaseInactive(problem: string): MemoirError {
  return new MemoirError('LogRefused', `the release of the leader ${problem}`, { reason: 'ReleaseInactive' });
}

/** Copies the user also on the leader, so that a server works alike on all nodes. */
function withPlainUser(call: Call): Call {
  try {
    return { ...call, user: copyPlain(call.user, 'RowInvalid') as Call['user'] };
  } catch (error) {
    const cause = toMemoirError(error, 'the user');
    const message = 'a command cannot be passed to the leader: the user must be plain data';
    throw new MemoirError('DefinitionInvalid', message, { cause });
  }
}

function reasonOf(error: unknown): CallOutcome['reason'] {
  const { data: _, userMessage: __, ...reason } = rejectionReason(error);
  return reason;
}

function refuseUndo(): never {
  throw new Rejection('UndoUnavailable', 'no command has canUndo');
}

/** Copies a result, so that callers on all nodes get the same. @throws `RowInvalid` unless its value is plain data */
function travellingResult(result: CallResult): CallResult {
  try {
    return copyPlain(result, 'RowInvalid') as CallResult;
  } catch (error) {
    throw toMemoirError(error, 'the result of a command in a cluster');
  }
}

/** Undefined if the call may yet get a batch. The caller then learns its outcome from the log. */
function failedAnswer(number: number, cause: unknown): string | undefined {
  const error = sentError(
    cause,
    wasNotRun(cause) ? 'LogRefused' : cause instanceof MemoirError ? cause.code : 'Defect',
  );
  return error.code === 'OutcomeUnknown' ? undefined : JSON.stringify({ number, error });
}
