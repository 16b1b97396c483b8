import { refusalOf } from '../../../commands/run-once.js';
import { ENCODE_CALL, type ReplicatedFsm } from '../../../fsm/replicated-fsm.js';
import { OLDER_EVENTS, SETTINGS } from '../../../fsm/setup.js';
import type { Answer } from '../../../fsm/types.js';
import { MemoirError } from '../../../core/facade.js';
import { ProblemError } from '../http/problems.js';
import type { Propose } from '../options.js';
import { CONFIRMING, undoUnavailable } from './built-in-commands.js';
import type { Execute, Job } from './executor.js';
import type { NameFields } from './unique-fields.js';

/** Runs each command as an entry of a state machine, which records the outcome on every node. */
export function machineExecutor(
  fsm: ReplicatedFsm,
  propose: Propose,
  onError: (error: unknown) => void,
  nameFields: NameFields,
): Execute {
  return async (job) => {
    const { command } = job;
    const data = encode(() => entryOf(fsm, job));
    let answer: Answer<unknown>;
    try {
      answer = await propose(data);
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      onError(error);
      throw unknownOutcome().causedBy(error);
    }
    if (answer.status === 'skipped') onError(new MemoirError('EntryInvalid', answer.message, { offset: answer.index }));
    if (answer.status === 'repeated' || answer.status === 'skipped' || answer.call === undefined)
      throw unknownOutcome();
    const { kind, refusal, violated, isUnexpected = false } = answer.call;
    if (answer.status === 'rejected' && (isUnexpected || answer.code === 'CommandFailed') && kind === 'new') {
      const message = `the command ${command.name} of entry ${answer.index} has failed: ${answer.message}`;
      onError(Object.assign(new Error(message), { code: answer.code }));
    }
    const value = answer.status === 'accepted' ? answer.value : undefined;
    // Add the field names only to this answer: the stored outcome is hashed, and must match on nodes of all versions.
    const named = refusal && nameFields(refusal, violated, job.call.user);
    return { result: { kind, value, refusal: named }, position: { lineage: fsm.store.lineage, offset: answer.offset } };
  };
}

/**
 * An input keeps the version in which it was sent, since nodes that have yet to be upgraded halt at a newer one.
 *
 * A machine refuses undo and redo, because its nodes keep different amounts of history. The refusal needs an entry, so
 * that the queue goes on. That entry names a command which nodes of every release have: they halt at an unknown one.
 * So does the entry of a confirmation, whose command must be accepted and change nothing.
 */
function entryOf(fsm: ReplicatedFsm, { command, input, older, call }: Job): Uint8Array {
  if (command === CONFIRMING) return fsm[ENCODE_CALL](OLDER_EVENTS, { streams: [] }, call);
  if (command.stack === undefined)
    return fsm[ENCODE_CALL](command.name, older === undefined ? input : older.input, call, older?.version);
  return fsm[ENCODE_CALL](SETTINGS, undefined, { ...call, refusal: call.refusal ?? refusalOf(undoUnavailable()) });
}

/** Encodes a call. Its input is already validated, so a failure is reported as `DefinitionInvalid`. */
function encode(encodeCall: () => Uint8Array): Uint8Array {
  try {
    return encodeCall();
  } catch (cause) {
    const message = 'a command cannot be encoded: the user must be plain data, and the machine must have the command';
    throw new MemoirError('DefinitionInvalid', message, { cause });
  }
}

export function unknownOutcome(): ProblemError {
  const detail = 'the replicated log has not confirmed the commands: send them again';
  return new ProblemError(503, { code: 'OutcomeUnknown', detail, retryAfter: 1 });
}
