import { bytesToPath } from './git-path.ts';
import { GitError, runGit, streamGit } from './git.ts';

/** A path in a git repository, and its settings there. */
export interface GitRepository {
  /** The path for `git -C`. */
  readonly path: string;
  /** The path relative to the top of the work tree: empty, or folders with a trailing slash. */
  readonly prefix: string;
  /** `core.quotePath`: whether git quotes bytes beyond ASCII. */
  readonly quotePath: boolean;
  /** Whether this is a partial clone, which fetches contents one by one when they are needed. */
  readonly partial: boolean;
}

/** Opens the repository of a path: a work tree, a folder in one, a bare repository or a shallow clone. */
export async function openRepository(path: string): Promise<GitRepository> {
  const [prefix, quotePath, promises] = await Promise.all([
    runGit(path, ['rev-parse', '--show-prefix']),
    runGit(path, ['config', '--type=bool', '--default=true', '--get', 'core.quotePath']),
    // `git config` fails if nothing matches.
    runGit(path, ['config', '--get-regexp', '^(remote\\..*\\.promisor|extensions\\.partialclone)$']).catch(() => ''),
  ]);
  return {
    path,
    // The output ends in a line feed; names of folders can contain others.
    prefix: bytesToPath(prefix.subarray(0, -1)),
    quotePath: quotePath.toString().trim() === 'true',
    partial: promises.length > 0,
  };
}

/** The id of the commit that a revision names: a branch, a tag, an id, `HEAD~3`, `:/words`. */
export async function resolveCommit({ path }: GitRepository, revision: string): Promise<string> {
  try {
    // Two steps, as `^{commit}` after `:/words` would be part of the words.
    const object = await parseRevision(path, revision);
    return await parseRevision(path, `${object}^{commit}`);
  } catch (cause) {
    if (!(cause instanceof GitError) || (cause.code !== 'GitFailed' && cause.code !== 'PathInvalid')) throw cause;
    if (revision === 'HEAD')
      throw new GitError('NoCommits', `HEAD of ${path} names no commit: commit first, or check out a branch`, {
        cause,
      });
    const reason = cause.message.includes('fatal: ') ? ` (${cause.message})` : '';
    throw new GitError(
      'UnknownRevision',
      `${JSON.stringify(revision)} names no commit in ${path}${reason}: pass a branch, a tag or the id of a commit`,
      { cause },
    );
  }
}

async function parseRevision(path: string, revision: string): Promise<string> {
  const output = await runGit(path, ['rev-parse', '--verify', '--quiet', '--end-of-options', revision]);
  const id = output.toString().trim();
  // git also accepts `^main`, and prints an exclusion.
  if (!/^[0-9a-f]{40,64}$/.test(id)) throw new GitError('GitFailed', `git rev-parse gave ${JSON.stringify(id)}`);
  return id;
}

/** The ids of the first-parent history up to a commit, newest first. */
export async function* readLine({ path }: GitRepository, to: string): AsyncGenerator<string, void, undefined> {
  let rest = '';
  for await (const chunk of streamGit(path, ['rev-list', '--first-parent', '--end-of-options', to, '--'])) {
    const lines = (rest + chunk.toString('latin1')).split('\n');
    rest = lines.pop()!;
    yield* lines;
  }
}

/** The seconds since 1970 of a date, as git parses it. git does not support years before 1970 and after 2099. */
export async function resolveDate({ path }: GitRepository, date: string): Promise<number> {
  const output = (await runGit(path, ['rev-parse', `--until=${date}`])).toString();
  const seconds = /^--min-age=(\d+)\n$/.exec(output)?.[1];
  if (seconds === undefined) throw new GitError('GitFailed', `git rev-parse read the date ${date} as ${output}`);
  return Number(seconds);
}
