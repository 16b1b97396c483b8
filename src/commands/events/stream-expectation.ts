import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { checkStream } from './emitted-events.js';
import type { EventContext } from './transaction-events.js';

/** Checks a stream expectation. Returns false for other kinds of expectation. @throws `Conflict`, `OptionInvalid` */
export function checkStreamExpectation(given: object, { heads, streamState, rows }: EventContext): boolean {
  if (!('stream' in given)) return false;
  checkOptions('expect', given, ['stream', 'is']);
  const { stream, is } = given as { readonly stream: unknown; readonly is?: unknown };
  checkStream(stream);
  checkStreamPosition(stream, is, heads.get(stream) ?? 0, streamState.startOf(stream, rows));
  return true;
}

/**
 * Compares an expectation with the last position of a stream.
 *
 * @param start its first position that was not truncated
 * @throws `Conflict`, `OptionInvalid`
 */
export function checkStreamPosition(stream: string, is: unknown, head: number, start = 1): void {
  const isPosition = typeof is === 'number' && Number.isSafeInteger(is) && is >= 0;
  if (!isPosition && is !== 'absent' && is !== 'exists')
    throw new MemoirError('OptionInvalid', `is must be 'absent', 'exists' or a position from 0, got ${show(is)}`);
  const exists = head >= start;
  if (is === head || is === (exists ? 'exists' : 'absent')) return;
  const state = exists || head === 0 ? 'is' : 'was deleted';
  throw new MemoirError(
    'Conflict',
    `the stream ${show(stream)} ${state} at position ${head}, but { is: ${show(is)} } was expected: ` +
      'read again and retry',
    { stream, requested: is, actual: head },
  );
}
