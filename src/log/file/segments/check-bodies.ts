import { assert } from '../../../platform/assert.js';
import { MemoirError } from '../../../platform/errors.js';
import { BODY_BYTES_MAX, offsetOfBody } from '../../format/frame.js';

/** Checks entries that are to be appended after `head`. @throws `BatchTooLarge` */
export function checkBodies(bodies: readonly Uint8Array[], head: number): void {
  let offset = head;
  for (const body of bodies) {
    offset++;
    if (body.length > BODY_BYTES_MAX) {
      throw new MemoirError(
        'BatchTooLarge',
        `the batch has ${body.length} bytes, more than the limit of ${BODY_BYTES_MAX}; split the transaction`,
        { limit: BODY_BYTES_MAX, actual: body.length },
      );
    }
    assert(offsetOfBody(body) === offset, 'appended entries follow the head');
  }
}
