import * as t from 'io-ts';

import type { AnyCommand } from '../features/commands/command-types.js';
import { decodeCommand, encodeCommand } from './command-encoding.js';

/** The built-in command that carries a write set. Only the machines of nodes have it. Entries store its name. */
export const WRITE_SET = 'memoir.prepared';

/** A placeholder that registers the command's name. `WriteSets` decodes the input, and applies it. */
export function writeSetCommand(): AnyCommand {
  return { codec: t.null, handler: () => undefined, options: {} };
}

export function encodeWriteSetCommand(input: Uint8Array, at: number): Uint8Array {
  return encodeCommand({ name: WRITE_SET, version: 1, at, input });
}

/** From this size on, a write set is decoded in time slices. */
const LARGE_BYTES = 2 ** 18;

/** The input of an encoded command, if that is a large write set. */
export function largeWriteSetIn(data: Uint8Array): Uint8Array | undefined {
  const command = data.length < LARGE_BYTES ? undefined : decodeCommand(data);
  return command?.name === WRITE_SET ? command.input : undefined;
}
