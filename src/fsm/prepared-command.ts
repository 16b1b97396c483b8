import * as t from 'io-ts';

import type { AnyCommand } from '../commands/command-types.js';
import { decodeCommand, encodeCommand } from './command-encoding.js';

/** The built-in command that carries a prepared batch. Only the machines of nodes have it. See ADR 099. */
export const PREPARED = 'memoir.prepared';

/** A placeholder that registers the command's name. `PreparedBatches` decodes the input, and applies it. */
export function preparedCommand(): AnyCommand {
  return { codec: t.null, handler: () => undefined, options: {} };
}

export function encodePreparedCommand(input: Uint8Array, at: number): Uint8Array {
  return encodeCommand({ name: PREPARED, version: 1, at, input });
}

/** From this size on, a prepared batch is decoded in time slices. */
const LARGE_BYTES = 2 ** 18;

/** The input of an encoded command, if that is a large prepared batch. */
export function largePreparedBatchIn(data: Uint8Array): Uint8Array | undefined {
  const command = data.length < LARGE_BYTES ? undefined : decodeCommand(data);
  return command?.name === PREPARED ? command.input : undefined;
}
