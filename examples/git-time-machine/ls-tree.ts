import { Buffer } from 'node:buffer';

import type { FileMode } from './commit.ts';
import { quoteBinary, toBinary } from './quoted-path.ts';

export interface TreeEntry {
  readonly path: string;
  readonly mode: FileMode;
  readonly blob: string;
}

export interface TreeFormat {
  /** `core.quotePath`: whether bytes beyond ASCII are quoted. True by default. */
  readonly quotePath: boolean;
  /** The folder in which git runs, with a trailing slash. Only its files are listed, with relative paths. */
  readonly prefix?: string;
}

/**
 * Returns the same bytes as `git ls-tree -r` for a tree with these files, which can be in any order.
 *
 * git sorts the entries of a folder, with a slash after the names of folders. For a list of files, this is the order of
 * the bytes of their paths: `a-b`, `a.b`, `a/b`.
 */
export function formatTree(entries: Iterable<TreeEntry>, { quotePath, prefix = '' }: TreeFormat): Buffer {
  const lines: { readonly path: string; readonly line: string }[] = [];
  for (const { path, mode, blob } of entries) {
    const relative = relativePath(path, mode, prefix);
    if (relative === undefined) continue;
    const shown = quoteBinary(toBinary(relative), quotePath);
    lines.push({
      path: toBinary(path),
      line: `${mode} ${mode === '160000' ? 'commit' : 'blob'} ${blob}\t${shown}\n`,
    });
  }
  lines.sort((a, b) => (a.path < b.path ? -1 : 1));
  return Buffer.from(lines.map(({ line }) => line).join(''), 'latin1');
}

function relativePath(path: string, mode: FileMode, prefix: string): string | undefined {
  if (path.startsWith(prefix)) return path.slice(prefix.length);
  // In the folder of a submodule that is not checked out, git prints the submodule as `./`.
  return mode === '160000' && `${path}/` === prefix ? './' : undefined;
}
