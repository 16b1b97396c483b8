import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { filesIn } from '../../support/repository/repository.js';
import { type Node, parse, type Source } from '../../support/repository/source.js';

/** Public signatures name these, but only memoir uses their members, which lead to most of the implementation. */
const INTERNAL_TYPES = new Set([
  // In the constructor of `Snapshot`, which is exported only as a type.
  'PinnedView',
  'SnapshotLayout',
  'SnapshotState',
  // What a store gets from `SharedLogPlan`, and `openStores` from `StoreLogs`.
  'BlockLog',
  'Catalog',
  'CatalogReader',
  // The type arguments of the base class of the simulations.
  'FsmRunner',
  'HostRunner',
  'Runner',
]);

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

/** Copies the declarations of `dist` into a folder, without what can change in any release. */
export function copyPublicDeclarations(folder: string): void {
  const files = filesIn('dist', (path) => path.endsWith('.d.ts'));
  if (files.length === 0) throw new Error('dist has no declarations: run `npm run build`');
  for (const file of files) {
    const path = join(folder, file.path);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, withoutInternals(file));
  }
}

function withoutInternals(file: Source): string {
  const { nodes, comments } = parse(file);
  const commentEdits = comments.map(({ start, end }) => ({ start, end, replacement: '' }));
  return applyEdits(file.text, [...nodes.flatMap(editsOf), ...commentEdits]);
}

function editsOf(node: Node): Edit[] {
  // Only classes that users cannot extend have protected members.
  if (node['accessibility'] === 'protected') return [{ start: node.start, end: node.end, replacement: '' }];
  if (node.type !== 'ClassDeclaration' && node.type !== 'TSInterfaceDeclaration') return [];
  const id = node['id'] as Node & { readonly name: string };
  return INTERNAL_TYPES.has(id.name) ? [{ start: id.end, end: node.end, replacement: ' { /* internal */ }' }] : [];
}

/** Skips an edit that lies within another. */
function applyEdits(text: string, edits: readonly Edit[]): string {
  let result = '';
  let position = 0;
  for (const { start, end, replacement } of edits.toSorted((a, b) => a.start - b.start)) {
    if (start < position) continue;
    result += text.slice(position, start) + replacement;
    position = end;
  }
  return result + text.slice(position);
}
