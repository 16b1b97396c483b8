import type { CommandsRequest, WireCommand } from '../../protocol/commands.js';
import { fieldsOf, pathOf } from '../http/json-body.js';
import { badRequest, limitExceeded } from '../http/problems.js';
import type { Limits } from '../limits.js';
import { readInputDigests } from '../releases/read-definitions.js';

/** The longest id of a command or a client. */
export const ID_LENGTH_MAX = 128;

/** The protocol allows a `lineage`, which has no effect. */
const REQUEST_FIELDS = ['client', 'confirmed', 'user', 'lineage', 'definitions', 'commands'] as const;
const COMMAND_FIELDS = ['id', 'sequence', 'name', 'version', 'input', 'age'] as const;

/** Inputs are still as `JSON.parse` has returned them. */
export interface CheckedRequest extends Omit<CommandsRequest, 'definitions'> {
  /** The request's `definitions`: the input digest for each command name. */
  readonly digests?: ReadonlyMap<string, unknown>;
  /** True if the body has a field that only memoir's client sends. */
  readonly isFromClient?: boolean;
  /** True if the body is one command, not a list. */
  readonly isSingle: boolean;
}

/** Checks the form of the body of `POST commands`. */
export function readRequest(json: unknown, limits: Limits): CheckedRequest {
  if (Array.isArray(json)) throw badRequest('', 'must be one command, or { "commands": [ … ] }');
  if (typeof json !== 'object' || json === null || !('commands' in json))
    return { isSingle: true, commands: [readCommand(json, '', undefined)] };
  const { client, confirmed = 0, user, lineage, definitions, commands } = fieldsOf(json, '', REQUEST_FIELDS);
  if (client !== undefined) checkId(client, 'client');
  checkCount(confirmed, 'confirmed', 0);
  if (user !== undefined && typeof user !== 'string' && typeof user !== 'number')
    throw badRequest('user', 'must be the id of a user');
  if (!Array.isArray(commands)) throw badRequest('commands', 'must be a list');
  if (commands.length > limits.commandsPerRequest) throw limitExceeded(limits, 'commandsPerRequest');
  let previous: WireCommand | undefined;
  for (const [i, one] of commands.entries()) {
    const command = readCommand(one, commandPath(i), client);
    if (previous?.sequence !== undefined && command.sequence !== previous.sequence + 1)
      throw badRequest(`${commandPath(i)}.sequence`, `must be ${previous.sequence + 1}: sequences have no gaps`);
    previous = command;
  }
  return {
    isSingle: false,
    client,
    confirmed,
    user,
    isFromClient: (definitions ?? lineage) !== undefined,
    digests: readInputDigests(definitions),
    commands,
  } as CheckedRequest;
}

export function commandPath(index: number): string {
  return `commands.${index}`;
}

function readCommand(json: unknown, path: string, client: unknown): WireCommand {
  const { id, sequence, name, version, age } = fieldsOf(json, path, COMMAND_FIELDS);
  if (client === undefined) {
    if (sequence !== undefined) throw badRequest(pathOf(path, 'sequence'), 'needs a request with a client');
    checkId(id, pathOf(path, 'id'));
  } else {
    if (id !== undefined) throw badRequest(pathOf(path, 'id'), 'is not allowed with a client: give a sequence');
    checkCount(sequence, pathOf(path, 'sequence'), 1);
  }
  if (typeof name !== 'string') throw badRequest(pathOf(path, 'name'), 'must be the name of a command');
  if (version !== undefined) checkCount(version, pathOf(path, 'version'), 1);
  if (age !== undefined && typeof age !== 'number') throw badRequest(pathOf(path, 'age'), 'must be milliseconds');
  return json as WireCommand;
}

export function checkId(id: unknown, path: string): void {
  if (typeof id === 'string' && id !== '' && id.length <= ID_LENGTH_MAX && id.isWellFormed()) return;
  throw badRequest(path, `must be a unique text of 1 to ${ID_LENGTH_MAX} characters, such as a UUID`);
}

function checkCount(count: unknown, path: string, least: number): void {
  if (Number.isSafeInteger(count) && (count as number) >= least) return;
  throw badRequest(path, `must be a whole number from ${least}`);
}
