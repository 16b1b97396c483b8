import { COMMAND_IDS, equalPlain } from '../../../core/facade.js';
import { decodeCommand, encodeCommand } from '../../command-encoding.js';
import type { NodeRelease } from './releases.js';

/** A call of `node.run`, encoded for the release whose `run` was called. */
interface EncodedRun {
  readonly release: NodeRelease;
  readonly input: unknown;
  readonly payload: Uint8Array;
}

/** Returns a function that encodes a command for the active release if it can, and otherwise leaves it as it is. */
export function commandEncodings(own: EncodedRun): (active: NodeRelease) => EncodedRun {
  // One cached encoding is enough, since a program has at most one other release.
  let other: EncodedRun | undefined;
  return (active) => {
    if (active === own.release) return own;
    if (other !== undefined) return other;
    const payload = translateCommand(own, active);
    other = payload === undefined ? own : { ...own, release: active, payload };
    return other;
  };
}

/**
 * Encodes a command for another release. Returns undefined unless both releases understand it alike: the command has
 * the same version, and both handlers would get equal inputs.
 */
function translateCommand({ release, input, payload }: EncodedRun, to: NodeRelease): Uint8Array | undefined {
  const command = decodeCommand(payload)!;
  const isSame = (definition: string): boolean => to.digests[definition] === release.digests[definition];
  if (command.call !== undefined && !isSame(`table.${COMMAND_IDS}`)) return undefined;
  if (isSame(`command.${command.name}`)) return payload;
  try {
    const other = decodeCommand(to.encoder.encode(command.name, input))!;
    if (other.version !== command.version) return undefined;
    if (!equalPlain(to.encoder.inputOf(other), release.encoder.inputOf(command))) return undefined;
    return encodeCommand({ ...command, input: other.input });
  } catch {
    // The other release lacks the command, or its schema refuses the input.
    return undefined;
  }
}
