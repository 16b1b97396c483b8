import type { AnyCommand } from '../../commands/command-types.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { recordedCommand, type RecordedCommand } from '../../features/recorded-commands/recorded-command.js';
import type { AnyBatch, Meta } from '../../log/batch.js';
import { callInfo } from '../../protocol/caller.js';
import { COMMAND_IDS, SESSIONS } from '../../protocol/session-table-names.js';
import { CannotRerun, type CommandSource, type FoundCommand, type Rerun } from './command-source.js';
import { CurrentCommand } from './current-command.js';

/** Takes commands from the records that a server has put into their batches. */
export class RecordSource implements CommandSource {
  readonly #commands: ReadonlyMap<string, CurrentCommand>;

  /** @throws `DefinitionInvalid` */
  constructor(commands: ReadonlyMap<string, AnyCommand>) {
    this.#commands = new Map(Array.from(commands, ([name, command]) => [name, new CurrentCommand(name, command)]));
  }

  commandOf(batch: AnyBatch): FoundCommand {
    const record = recordedCommand(batch);
    if (record === undefined) return unrecordedCommand(batch);
    const { name, version, input, user, incomplete, run, outcome } = record;
    if (incomplete === 'builtIn') return { name, reason: incomplete };
    const command = this.#commands.get(name);
    if (command === undefined) return { name, reason: 'removed' };
    if (!command.reads(version)) return { name, reason: 'version' };
    if (incomplete !== undefined) return { name, reason: incomplete };
    const execute: Rerun['execute'] = (tx) =>
      withRecordedUser(record, (watched) => {
        const info = withTrace(callInfo(watched, record.id, tx.at), batch.meta);
        return command.handler(tx, command.read(version, input) as never, info);
      });
    return { name, run, outcome, hasAnswer: true, execute, describe: () => ({ name, input, user }) };
  }
}

/** A server without the option `record` leaves only the name of a command, and a row for its session or its id. */
function unrecordedCommand({ meta, changes }: AnyBatch): FoundCommand {
  const name = meta['command'];
  const isServed = changes.some(({ table, after }) => after && (table === SESSIONS || table === COMMAND_IDS));
  return isServed && typeof name === 'string' ? { name, reason: 'unrecorded' } : undefined;
}

/** @throws `CannotRerun` if the handler has asked for a field that the record lacks, whatever it did afterwards */
function withRecordedUser({ name, user }: RecordedCommand, run: (user: RecordedCommand['user']) => unknown): unknown {
  const missing: string[] = [];
  const note = (target: object, field: string | symbol): object => {
    // `JSON.stringify` asks every object for `toJSON`.
    if (typeof field === 'string' && !(field in target) && field !== 'toJSON') missing.push(field);
    return target;
  };
  const watched = new Proxy(cloneData(user), {
    get: (target, field): unknown => Reflect.get(note(target, field), field),
    has: (target, field) => field in note(target, field),
  });
  try {
    const value = run(watched);
    if (missing.length === 0 || value instanceof Promise) return value;
  } catch (error) {
    if (missing.length === 0) throw error;
  }
  throw new CannotRerun({ name, reason: 'user', field: missing[0]! });
}

function withTrace<A extends object>(info: A, { traceparent, tracestate }: Meta): A {
  if (traceparent === undefined) return info;
  return { ...info, trace: { traceparent, ...(tracestate !== undefined && { tracestate }) } };
}
