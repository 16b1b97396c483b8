import type { Size } from '../../../commands/measure.js';
import type { CommandRetention } from '../../../commands/remembered-outcomes.js';
import { expiredRefusal, idOfCall, refusalOf, type Call } from '../../../commands/run-once.js';
import { MemoirError, platform, type Steps } from '../../../core/facade.js';
import type { CommandRecorder } from '../../../store/facade.js';
import type { Refusal } from '../../../commands/sessions/outcomes.js';
import type { WireCommand } from '../../protocol/commands.js';
import { digestOf, fromWire } from '../../protocol/wire-values.js';
import type { Policy } from '../access/policy.js';
import { definitionsDiffer } from '../http/problems.js';
import type { Limits } from '../limits.js';
import type { AnyServeOptions } from '../options.js';
import type { ServedStore } from '../resources/store-states.js';
import { CONFIRMING } from './built-in-commands.js';
import type { CommandRequest } from './command-request.js';
import type { Job } from './executor.js';
import { commandPath, type CheckedRequest } from './read-request.js';
import type { ResultFilters } from './result-filter.js';
import { findCommand, type CheckedInput, type ServedCommand } from './served-command.js';
import { traceOf } from './trace-context.js';

/** Inputs with fewer values never cause throttling: they validate slowly only by accident, as during a GC pause. */
const MANY_VALUES = 1000;

/**
 * How long the outcome of a command without an id is kept, in ms. No caller can ask for it again, but undo and replay
 * find it in the batch, and a `propose` that retries must not run the command twice.
 */
const WITHOUT_ID_MS = 10_000;

type InputOrRefusal = CheckedInput & { readonly refusal?: Refusal };

export interface JobSettings {
  readonly commands: ReadonlyMap<string, ServedCommand>;
  readonly retention: CommandRetention;
  readonly recorders: ReadonlyMap<string, CommandRecorder> | undefined;
  readonly policy: Pick<Policy, 'fieldsToKeep'>;
  readonly filters: ResultFilters | undefined;
  readonly trace: AnyServeOptions['trace'];
  readonly onError: (error: unknown) => void;
}

/**
 * Reads the commands of a request. One that cannot run gets a refusal, and keeps its place in the queue.
 *
 * @param sizes the sizes of the commands' inputs
 * @throws `ProblemError` if an input does not fit because the client defines it differently; nothing runs then
 */
export function* createJobs(
  body: CheckedRequest,
  sizes: readonly Size[],
  request: CommandRequest,
  settings: JobSettings,
  store: ServedStore,
): Steps<readonly Job[]> {
  const { client, confirmed = 0 } = body;
  const { user, limits } = request.context;
  const retentionMs = retentionMsOf(body, request, settings.retention);
  const trace = traceOf(request.context.incoming, settings.trace, settings.onError);
  const hidden = settings.policy.fieldsToKeep(user);
  const jobs: Job[] = [];
  for (const [i, wire] of body.commands.entries()) {
    request.context.check();
    const { name, version = 1 } = wire;
    const path = body.isSingle ? '' : commandPath(i);
    const command = findCommand(settings.commands, wire, path);
    const { values, bytes } = sizes[i]!;
    const unread = refusalUnread(wire, values, retentionMs, limits);
    const start = values > MANY_VALUES ? platform.elapsed() : undefined;
    const { sent, input, refusal } = unread === undefined ? readInput(command, wire, settings) : refused(unread);
    const digest = body.digests?.get(name) ?? command.digest;
    const isInputInvalid = unread === undefined && refusal?.path !== undefined;
    if (isInputInvalid && start !== undefined) request.noteInvalid(platform.elapsed() - start);
    if (isInputInvalid && digest !== command.digest)
      throw definitionsDiffer(`the input of ${name}`, `${commandPath(i)}.input`);
    const after = body.commands[i - 1]?.id;
    const sentCall: Call =
      client === undefined
        ? { user, retentionMs, refusal, trace, id: wire.id!, digest: digestOfCall(command, wire), after }
        : { user, retentionMs, refusal, trace, client, sequence: wire.sequence!, confirmed };
    // An undo restores whole rows, which may well lack a hidden field.
    const hasHandler = refusal === undefined && command.stack === undefined && command !== CONFIRMING;
    const call = hasHandler && hidden.length > 0 ? { ...sentCall, hidden } : sentCall;
    const record = settings.recorders?.get(command.name)?.record(idOfCall(call), user, input);
    const filter = settings.filters?.(user, store);
    const older = version < command.version ? { version, input: sent } : undefined;
    jobs.push({ command, input, older, inputBytes: bytes, call, record, filter, request });
    yield;
  }
  return jobs;
}

function retentionMsOf({ client }: CheckedRequest, { context }: CommandRequest, retention: CommandRetention): number {
  if (client !== undefined) return retention.sessionMs;
  return context.incoming.direct?.hasId === false ? Math.min(WITHOUT_ID_MS, retention.idMs) : retention.idMs;
}

/** A digest of a call. Omits an input with secrets: even 16 stored bits would give away a short one, such as a PIN. */
function digestOfCall({ hasSecrets }: ServedCommand, { name, input = null }: WireCommand): number {
  return digestOf([name, hasSecrets ? null : input]);
}

/** Refuses an expired or oversized command before validation, which cannot pause. Otherwise returns undefined. */
function refusalUnread(wire: WireCommand, values: number, retentionMs: number, limits: Limits): Refusal | undefined {
  if ((wire.age ?? 0) >= retentionMs) return expiredRefusal(`it was first sent more than ${retentionMs} ms ago`);
  if (values <= limits.valuesPerInput) return undefined;
  const message = `input has ${values} values: the limit valuesPerInput of ${limits.valuesPerInput} is exceeded`;
  return { code: 'BatchTooLarge', reason: 'LimitExceeded', message, path: 'input' };
}

function readInput(
  command: ServedCommand,
  { version = 1, input }: WireCommand,
  { onError }: JobSettings,
): InputOrRefusal {
  try {
    return input === undefined ? readMissing(command, version) : command.read(version, fromWire(input));
  } catch (error) {
    if (error instanceof MemoirError) return refused(invalidInput(error, command));
    const refusal = refusalOf(error);
    if (refusal.code === 'CommandFailed') onError(error);
    return refused(refusal);
  }
}

function refused(refusal: Refusal): InputOrRefusal {
  return { sent: undefined, input: undefined, refusal };
}

/** Reads a missing input as null or, if the schema refuses that, as undefined, so that a default can apply. */
function readMissing(command: ServedCommand, version: number): CheckedInput {
  try {
    return command.read(version, null);
  } catch (error) {
    try {
      return command.read(version, undefined);
    } catch {
      throw error;
    }
  }
}

const TEXT_MAX = 1000;

/** The refusal for an invalid input. A queue stores it, so it omits details if a field is secret or personal. */
function invalidInput({ code, message, path = '' }: MemoirError, command: ServedCommand): Refusal {
  const hidesValues = command.hasSecrets || command.hasPersonalFields;
  const shorten = (text: string): string => text.slice(0, TEXT_MAX).toWellFormed();
  // Keep only the top-level field: deeper parts of the path can be the keys of a secret map.
  const field = hidesValues ? path.split(/[.[]/)[0] : path;
  const place = field === '' ? 'input' : shorten(`input.${field}`);
  return { code, message: hidesValues ? `${place} is invalid` : shorten(message), path: place };
}
