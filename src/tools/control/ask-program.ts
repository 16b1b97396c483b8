import { request, type IncomingMessage } from 'node:http';
import { deserialize, serialize } from 'node:v8';

import { MemoirError } from '../../core/facade.js';
import type { ControlAnswer, ControlRequest, Reply } from './messages.js';
import { systemEndpoint } from './system-endpoint.js';

/** The error codes that mean no program is listening: there is no socket, or its program has ended. */
const NOBODY: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ECONNREFUSED'];

/**
 * Sends a request, such as a write or an undo, to the running program that has a data folder open. That program must
 * have called `openControlSocket`.
 *
 * @param dir the data folder
 * @param message what to do; see {@link ControlRequest}
 * @param options `signal`: ends the wait with an `AbortError`; the program may still perform the request
 * @returns the offset of the batch and its number of changes; undefined if no program is listening
 * @throws (rejects) the error of the store, with its code and message; `OutcomeUnknown` if the program ends meanwhile;
 *   `OptionInvalid` if the path is too long for a socket
 *
 * @example
 * ```ts
 * import { askProgram } from 'memoir/control';
 *
 * console.log(await askProgram('./no-data', { kind: 'ping' })); // undefined
 * ```
 */
export async function askProgram(
  dir: string,
  message: ControlRequest,
  options: { readonly signal?: AbortSignal } = {},
): Promise<ControlAnswer | undefined> {
  let response: IncomingMessage;
  try {
    const socketPath = await systemEndpoint().find(dir);
    response = await new Promise((resolve, reject) => {
      const call = request({ socketPath, method: 'POST', signal: options.signal }, resolve);
      call.on('error', reject).end(serialize(message));
    });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (NOBODY.includes(code)) return undefined;
    if (code !== 'ECONNRESET' && code !== 'EPIPE') throw error;
    const advice =
      message.kind === 'cluster'
        ? 'check the status of the cluster'
        : 'repeat the request when it runs again, which changes nothing twice';
    throw new MemoirError('OutcomeUnknown', `the program ended before it answered: ${advice}`, { cause: error });
  }
  const chunks: Buffer[] = [];
  for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  const reply = deserialize(Buffer.concat(chunks)) as Reply;
  if ('answer' in reply) return reply.answer;
  const { code, message: problem, ...fields } = reply;
  throw new MemoirError(code, problem, fields);
}
