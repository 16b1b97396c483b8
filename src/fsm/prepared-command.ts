import * as t from 'io-ts';

import type { AnyCommand } from '../commands/command-types.js';
import { encodeCommand } from './command-encoding.js';

/** The built-in command that carries a prepared batch. Only the machines of nodes have it. See ADR 099. */
export const PREPARED = 'memoir.prepared';

/** Only makes the name known: `PreparedBatches` decodes the input, and applies it. */
export function preparedCommand(): AnyCommand {
  return { codec: t.null, handler: () => undefined, options: {} };
}

export function encodePreparedCommand(input: Uint8Array, at: number): Uint8Array {
  return encodeCommand({ name: PREPARED, version: 1, at, input });
}
