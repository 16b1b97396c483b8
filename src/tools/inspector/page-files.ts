import { Buffer } from 'node:buffer';

import { messageOf } from '../../core/facade.js';
import { RequestProblem } from './request-parameters.js';

/** The files of the page, by the last part of their URL, with their types. */
const TYPES: ReadonlyMap<string, string> = new Map([
  ['index.html', 'text/html; charset=utf-8'],
  ['inspector.js', 'text/javascript; charset=utf-8'],
  ['inspector.css', 'text/css; charset=utf-8'],
  ['inspector.svg', 'image/svg+xml'],
]);

export interface PageFile {
  readonly type: string;
  readonly content: Uint8Array;
}

/** Reads a file of the page; undefined if it has no such file. */
export async function pageFile(name: string): Promise<PageFile | undefined> {
  const type = TYPES.get(name);
  if (type === undefined) return undefined;
  // Import the page as a module instead of reading files, so that bundlers include it.
  const { contents } = await import('#inspector-page').catch((error: unknown) => {
    throw new RequestProblem(500, `cannot load the page: ${messageOf(error)}. In a checkout, run "npm run build"`);
  });
  return { type, content: Buffer.from(contents[name]!) };
}
