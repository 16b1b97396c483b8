// The steps of CHANGELOG.md, as edits of the previous release's programs. After a release, change the commit, and
// delete the edits.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from '../../support/repository/repository.js';

export const PREVIOUS_COMMIT = '1f6edc7e7';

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

const AWAIT = 'await `asOf`, `batch`, `batchOf`, `diff`, `history` and `firstWhere`';
const FOR_AWAIT = 'loop with `for await` over `steps()` and `stream(name).read()`';
const SERVED = 'Handle that case, and replace `ResultOf` with `ServedResultOf`';

export const EDITS: readonly Edit[] = [
  { step: 'Remove `Async` from the names', from: /\.(history|firstWhere)Async\(/g, to: '.$1(' },
  { step: AWAIT, path: 'docs/start/replay.md', from: /store\.(history|diff)\([^)]*\)(?=\.map)/g, to: '(await $&)' },
  { step: AWAIT, path: 'docs/history/erasure.md', from: 'store.batch(1)', to: '(await $&)' },
  {
    step: AWAIT,
    path: 'examples/recipes/login.ts',
    from: /\[1, 2, 3\]\.map\(.*?store\.batch\(offset\)\)/g,
    to: 'await Promise.all($&)',
  },
  { step: FOR_AWAIT, from: /for (?=\(const .* of (store\.stream|desk\.steps)\()/g, to: 'for await ' },
  { step: FOR_AWAIT, from: /(?<=const \[oldest\] = )next\.stream.*\)(?=;)/g, to: 'await Array.fromAsync($&)' },
  {
    step: AWAIT,
    path: 'examples/helpdesk/helpdesk.ts',
    from: /function ((?:busiestMoment|historyOf)\(.*\)): (.*) \{$/gm,
    to: 'async function $1: Promise<$2> {',
  },
  { step: AWAIT, path: 'examples/helpdesk/helpdesk.ts', from: /desk\s+\.history\([^)]*\)/g, to: '(await $&)' },
  { step: AWAIT, path: 'examples/helpdesk/main.ts', from: /(busiestMoment|historyOf)\(desk/g, to: 'await $&' },
  {
    step: 'write `Store<S, E, boolean>`',
    path: 'examples/bank/bank.ts',
    from: "statement(bank: Pick<Bank, 'stream'>, id: string): readonly string[]",
    to: "statement(bank: Pick<import('memoir').Store<{}, typeof events, boolean>, 'stream'>, id: string)",
  },
  { step: FOR_AWAIT, path: 'examples/bank/bank.ts', from: 'Array.from(bank.stream', to: 'Array.fromAsync(bank.stream' },
  { step: FOR_AWAIT, from: 'of statement(bank', to: 'of await statement(bank' },
  { step: 'Remove what no longer exists', path: 'docs/cluster/upgrades.md', from: ' previous: v1,', to: '' },
  {
    step: 'It needs no `previous`',
    path: 'docs/cluster/upgrades.md',
    from: /^console\.log\(await b\.(previous|read.*catch).*$/gm,
    to: '',
  },
  {
    step: 'pass `stateHash: true` to `openNode`',
    path: 'examples/raft-task-server/node.ts',
    from: 'await openNode({',
    to: '$& stateHash: true,',
  },
  {
    step: 'Retry after `ReleaseInactive`',
    from: "'ActivationPending'",
    to: "'ReleaseInactive'",
  },
  { step: SERVED, path: 'examples/helpdesk/page/card.tsx', from: /\bResultOf\b/g, to: 'ServedResultOf' },
  { step: SERVED, path: 'examples/helpdesk/page/card.tsx', from: 'customer.email', to: 'customer?.email' },
];
