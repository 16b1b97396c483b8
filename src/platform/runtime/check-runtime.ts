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
  const [, second] = JSON.parse(String.raw`[{"memoir":0,"\\":0},{"memoir":0,"\n":0}]`) as [object, object];
  if ('\n' in second) return;
  throw new MemoirError(
    'RuntimeUnsupported',
    'JSON.parse of this runtime can return wrong property names, which would damage rows: ' +
      'use Node 26.15 or later, or a current browser',
  );
}
