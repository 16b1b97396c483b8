import { FastImport, type FileEdit, initRepository } from './git-fast-import.js';
import { TestRandom } from '../random/test-random.js';

export interface BigRepositoryOptions {
  readonly commits: number;
  /** The total number of changes in `git log --first-parent`. */
  readonly changes: number;
  /** Lines have about 40 bytes. Default: 20. */
  readonly linesPerFile?: number;
  readonly seed?: number;
}

const FILES_MAX = 8000;
const MERGE_EVERY = 25;
const EXTENSIONS = ['ts', 'ts', 'ts', 'md', 'json', 'css', 'test.ts', 'png'];

/** Writes a bare repository with a long history of additions, changes and deletions. Every 25th commit is a merge. */
export async function bigRepository(folder: string, options: BigRepositoryOptions): Promise<void> {
  const { commits, changes, linesPerFile = 20, seed = 1 } = options;
  initRepository(folder, '--bare');
  const repository = new FastImport(folder);
  const random = new TestRandom(seed);
  const paths: string[] = [];
  let parent: number | undefined;
  for (let i = 0; i < commits; i++) {
    const count = Math.floor(((i + 1) * changes) / commits) - Math.floor((i * changes) / commits);
    const edits = editFiles(paths, count, i, linesPerFile, random);
    const author = `Author ${random.below(40)} <author${random.below(40)}@example.com>`;
    const common = { author, authored: `${1_500_000_000 + i * 600} +0000`, edits };
    const parents: number[] = parent === undefined ? [] : [parent];
    if (parent !== undefined && i % MERGE_EVERY === 0)
      parents.push(await repository.commit({ ...common, parents, branch: 'refs/heads/side', message: `Side ${i}\n` }));
    parent = await repository.commit({ ...common, parents, message: `Commit ${i}\n\nWith a body.\n` });
  }
  await repository.close();
}

/**
 * Returns `count` random changes of different paths, and updates the list of paths. As in real repositories, a commit
 * mostly changes files of the same folder, which are neighbours in the list.
 */
function editFiles(paths: string[], count: number, i: number, lines: number, random: TestRandom): FileEdit[] {
  const edits: FileEdit[] = [];
  const touched = new Set<string>();
  const folder = `packages/p${random.below(30)}/module-${random.below(12)}`;
  const near = random.below(Math.max(1, paths.length));
  for (let n = 0; edits.length < count; n++) {
    const choice = random.below(100);
    const at = (near + n) % Math.max(1, paths.length);
    const old = paths[at];
    if (old === undefined || (choice < 25 && paths.length < FILES_MAX)) {
      const path = `${folder}/file-${i * 1000 + n}.${random.pick(EXTENSIONS)}`;
      paths.push(path);
      touched.add(path);
      edits.push({ put: path, content: content(path, i, lines) });
    } else if (!touched.has(old)) {
      touched.add(old);
      if (choice >= 95) {
        paths[at] = paths[paths.length - 1]!;
        paths.pop();
        edits.push({ remove: old });
      } else edits.push({ put: old, content: content(old, i, lines) });
    }
  }
  return edits;
}

function content(path: string, i: number, lines: number): string {
  let text = '';
  for (let line = 0; line < lines; line++)
    text += `${path.slice(-16)} ${line === i % lines ? `changed by ${i}` : line}\n`;
  return text;
}
