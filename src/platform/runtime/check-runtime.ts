import { MemoirError } from '../errors.js';

/**
 * Refuses a runtime that would read stored rows wrongly. `engines` in package.json makes npm only print a warning.
 *
 * In Node 24, and in Node 26 before 26.15, `JSON.parse` can return a wrong name for a property whose name has an
 * escape: V8 takes the name from an earlier object (https://github.com/nodejs/node/issues/63785).
 *
 * @throws `RuntimeUnsupported`
 */
export function checkRuntime(): void {
  // The bug needs two calls. Both objects stay alive, so that no garbage collection hides it.
  const parsed = [String.raw`{"memoir":0,"\\":0}`, String.raw`{"memoir":0,"\n":0}`].map(
    (text) => JSON.parse(text) as object,
  );
  if ('\n' in parsed[1]!) return;
  throw new MemoirError(
    'RuntimeUnsupported',
    'JSON.parse of this runtime can return wrong property names, which would damage rows: ' +
      'use Node 26.15 or later, or a current browser',
  );
}
