// The steps of CHANGELOG.md, as edits of the previous release's programs. After a release, change the commit, and
// delete the edits.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from '../../support/repository/repository.js';

export const PREVIOUS_COMMIT = 'bb1e1b170';

const [, newestEntry] = readFileSync(join(root, 'CHANGELOG.md'), 'utf8').split(/^## /m);

/** Returns a text, and throws unless the newest entry of the changelog has it. */
export function fromChangelog(text: string): string {
  if (newestEntry!.replaceAll(/\s+/g, ' ').includes(text)) return text;
  throw new Error(`CHANGELOG.md has no step that says "${text}"`);
}

export interface Edit {
  /** Words of the step in the changelog. */
  readonly step: string;
  /** The page or example to edit. Default: all. */
  readonly path?: string;
  readonly from: string | RegExp;
  readonly to: string;
}

const REMOVE_MODE = 'Remove the option `mode` from `createStore`, `openStore`';

export const EDITS: readonly Edit[] = [
  { step: REMOVE_MODE, path: 'examples/bank/years.ts', from: ", mode: 'production'", to: '' },
  { step: REMOVE_MODE, path: 'examples/git-time-machine/tables.ts', from: "    mode: 'production',\n", to: '' },
];
