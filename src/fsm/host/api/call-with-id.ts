import type { CommandRecordingOptions } from '../../../commands/command-types.js';
import { COMMAND_IDS, MemoirError, show } from '../../../core/facade.js';
import { callCoder } from '../../call-encoding.js';
import { decodeCommand, encodeCommand } from '../../command-encoding.js';
import { NODE_USER } from '../../entry-recorder.js';
import { hashOf } from '../applying/outcome-digests.js';
import type { GivenRelease } from '../node-internals.js';

/** How long an id is remembered, in ms. A server has the same default. */
const RETENTION_MS = 24 * 3_600_000;

const ID_LENGTH_MAX = 256;

let calls: ReturnType<typeof callCoder> | undefined;

/** Encodes a command like a server's call, so that its outcome is stored for retries. @throws `OptionInvalid` */
export function encodeWithId(
  { encoder, commands }: GivenRelease,
  name: string,
  input: unknown,
  id: unknown,
): Uint8Array {
  if (typeof id !== 'string' || id === '' || id.length > ID_LENGTH_MAX || !id.isWellFormed())
    throw new MemoirError('OptionInvalid', `id must be a text of 1 to ${ID_LENGTH_MAX} characters, got ${show(id)}`);
  const command = decodeCommand(encoder.encode(name, input))!;
  const { omit } = commands[name]!.options as CommandRecordingOptions<unknown>;
  // An input with `omit` is not hashed, because even a stored digest of 16 bits could reveal a short secret.
  const digest = hashOf([name, omit === undefined ? input : null]) >>> 16;
  calls ??= callCoder();
  return encodeCommand({ ...command, call: calls.encode({ user: NODE_USER, retentionMs: RETENTION_MS, id, digest }) });
}

/** Requires the session tables: without them, a command with an id would halt the machine. @throws `OptionInvalid` */
export function checkSessionTables({ tables, number }: GivenRelease): void {
  if (Object.hasOwn(tables, COMMAND_IDS)) return;
  throw new MemoirError(
    'OptionInvalid',
    `a command with an id needs sessionTables() among the tables of release ${number}`,
  );
}
