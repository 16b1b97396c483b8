import { MemoirError, refuseUnknownOptions, show } from '../core/facade.js';
import type { PreviousOptions } from '../store/facade.js';

/** Checks the option `previous` of a machine. @throws `DefinitionInvalid` */
export function checkPreviousOptions(previous: unknown = {}): PreviousOptions {
  if (typeof previous !== 'object' || previous === null)
    throw invalid('previous', 'an object such as { updateCopy, freezeRows }', previous);
  refuseUnknownOptions('previous.', previous, ['updateCopy', 'freezeRows']);
  const { updateCopy, freezeRows } = previous as PreviousOptions;
  if (![undefined, 'deep', 'shallow'].includes(updateCopy))
    throw invalid('previous.updateCopy', "'deep' or 'shallow'", updateCopy);
  if (![undefined, true, false].includes(freezeRows)) throw invalid('previous.freezeRows', 'true or false', freezeRows);
  return { updateCopy, freezeRows };
}

function invalid(path: string, wanted: string, got: unknown): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} must be ${wanted}, got ${show(got)}`, { path });
}
