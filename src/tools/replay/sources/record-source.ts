import type { AnyCommand } from '../../../features/commands/command-types.js';
import { PLAIN_ID_PREFIX } from '../../../features/commands/own-calls.js';
import { recordedCommand } from '../../../features/recorded-commands/recorded-command.js';
import { storedRecordOf } from '../../../features/recorded-commands/stored-record.js';
import type { AnyBatch, Meta } from '../../../log/batch.js';
import { callInfo } from '../../../features/sessions/caller.js';
import { CONFIRM } from '../../../web/protocol/commands.js';
import { REDO, UNDO } from '../../../web/protocol/undo.js';
import { COMMAND_IDS, SESSIONS } from '../../../codecs/schema/table-roles.js';
import { CannotRerun, type CommandSource, type FoundCommand, type Rerun } from './command-source.js';
import { CurrentCommand } from './current-command.js';
import { commandOfEntry, entryOf } from './entry-batches.js';
import { withRecordedUser } from './recorded-user.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';

/** Takes commands from the records that a server or a node has put into their batches. */
export class RecordSource implements CommandSource {
  readonly #commands: ReadonlyMap<string, CurrentCommand>;

  /** @throws `DefinitionInvalid` */
  constructor(commands: ReadonlyMap<string, AnyCommand>) {
    this.#commands = new Map(Array.from(commands, ([name, command]) => [name, new CurrentCommand(name, command)]));
  }

  commandOf(batch: AnyBatch): FoundCommand {
    const record = recordedCommand(batch);
    if (record === undefined) return this.#unrecordedCommand(batch);
    const { name, version, input, user, incomplete, run, outcome } = record;
    if (name === UNDO || name === REDO) return { name, reason: 'builtIn' };
    const command = this.#commands.get(name);
    if (command === undefined) return { name, reason: 'removed' };
    if (!command.reads(version)) return { name, reason: 'version' };
    if (incomplete !== undefined) return { name, reason: incomplete };
    // A record lacks the fields that were hidden from the user, so the handler would now remove them.
    if (batch.meta['code'] === 'HiddenFieldRemoved') return { name, reason: 'unread' };
    const { validity, input: validated } = command.validate(version, input);
    const { partialUser = false, direct = false, checksum } = storedRecordOf(batch.meta)!;
    // Under rules version 0, a call without an id has no user.
    const lacksUser = direct && !record.id.startsWith(PLAIN_ID_PREFIX);
    const { index = 0, term = 0 } = entryOf(batch) ?? {};
    const execute: Rerun['execute'] = (tx) =>
      withRecordedUser(record, partialUser, (watched) => {
        if (validity === 'invalid') throw new CannotRerun({ name, reason: 'input' });
        const info = lacksUser
          ? { index, term, at: tx.at }
          : withTrace(callInfo(watched, record.id, tx.at, index, term), batch.meta);
        return command.handler(tx, command.read(version, validated) as never, info);
      });
    const isUnvalidated = validity === 'unknown';
    const describe = () => ({ name, input, user: direct ? undefined : user });
    const call = direct ? undefined : JSON.stringify([user.id, record.id, checksum]);
    return { name, call, run, outcome, hasAnswer: !direct, isUnvalidated, execute, describe };
  }

  #unrecordedCommand(batch: AnyBatch): FoundCommand {
    // An erasure is not a command, although in a cluster its batch names one, and can change session rows.
    if (erasesOf(batch) !== undefined) return undefined;
    const entry = entryOf(batch);
    const name = entry === undefined ? servedCommand(batch) : commandOfEntry(entry, this.#commands);
    return name === undefined || name === CONFIRM ? undefined : { name, reason: 'unrecorded' };
  }
}

/** The name of a served command without a record. Such a batch is recognized by its session or command id row. */
function servedCommand({ meta, changes }: AnyBatch): string | undefined {
  const name = meta['command'];
  const isServed = changes.some(({ table, after }) => after && (table === SESSIONS || table === COMMAND_IDS));
  return isServed && typeof name === 'string' ? name : undefined;
}

function withTrace<A extends object>(info: A, { traceparent, tracestate }: Meta): A {
  if (traceparent === undefined) return info;
  return { ...info, trace: { traceparent, ...(tracestate !== undefined && { tracestate }) } };
}
