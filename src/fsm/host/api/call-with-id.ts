import { COMMAND_IDS, MemoirError } from '../../../core/facade.js';
import { callWithId } from '../../../features/commands/own-calls.js';
import { callCoder } from '../../call-encoding.js';
import { decodeCommand, encodeCommand } from '../../command-encoding.js';
import type { GivenRelease } from '../node-internals.js';

let calls: ReturnType<typeof callCoder> | undefined;

/** Encodes a command like a server's call, so that its outcome is stored for retries. @throws `OptionInvalid` */
export function encodeWithId(
  { encoder, commands }: GivenRelease,
  name: string,
  input: unknown,
  id: unknown,
): Uint8Array {
  const command = decodeCommand(encoder.encode(name, input))!;
  calls ??= callCoder();
  return encodeCommand({ ...command, call: calls.encode(callWithId(name, commands[name]!, input, id)) });
}

/** Requires the session tables: without them, a command with an id would halt the machine. @throws `OptionInvalid` */
export function checkSessionTables({ tables, number }: GivenRelease): void {
  if (Object.hasOwn(tables, COMMAND_IDS)) return;
  throw new MemoirError(
    'OptionInvalid',
    `a command with an id needs sessionTables() among the tables of release ${number}`,
  );
}
