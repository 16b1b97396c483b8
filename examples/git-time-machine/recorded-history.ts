import { readFileSync } from 'node:fs';

import type { Commit } from './commit.ts';
import { GitError } from './git.ts';
import type { HistorySource } from './history-source.ts';

/**
 * The history that is used without git: a few commits with all special cases, as `readCommits` returns them.
 * `test/integration/examples/git-time-machine/recorded-history.test.ts` compares it with the original repository, and
 * records it again if UPDATE_RECORDED=1.
 */
export const RECORDED_HISTORY = new URL('recorded-history.json', import.meta.url);

/** The minimum length of an abbreviated id in git. */
const PREFIX_MIN = 4;

export function loadRecordedHistory(): readonly Commit[] {
  return JSON.parse(readFileSync(RECORDED_HISTORY, 'utf8')) as readonly Commit[];
}

/** The recorded history as a source. It supports HEAD, ids, and prefixes of ids as revisions. */
export function recordedSource(commits: readonly Commit[] = loadRecordedHistory()): HistorySource {
  const placeOf = (id: string | undefined): number => commits.findIndex((commit) => commit.id === id);
  return {
    name: 'the recorded history',
    format: { quotePath: true },
    resolve: (revision) => findRevision(commits, revision),
    dateOf: (_date, seconds) => seconds,
    line: (to) =>
      commits
        .slice(0, placeOf(to) + 1)
        .map(({ id }) => id)
        .reverse(),
    read: ({ from, to }) => commits.slice(placeOf(from) + 1, to === undefined ? undefined : placeOf(to) + 1),
  };
}

function findRevision(commits: readonly Commit[], revision: string): string {
  const isPrefix = /^[0-9a-f]+$/i.test(revision) && revision.length >= PREFIX_MIN;
  const prefix = revision.toLowerCase();
  const found = isPrefix ? commits.filter(({ id }) => id.startsWith(prefix)) : [];
  const [id] = revision === 'HEAD' ? commits.slice(-1).map((commit) => commit.id) : found.map((commit) => commit.id);
  if (id !== undefined && found.length <= 1) return id;
  const what = found.length > 1 ? `begins the ids of ${found.length} commits` : 'names no commit';
  throw new GitError(
    'UnknownRevision',
    `${JSON.stringify(revision)} ${what} of the recorded history: pass HEAD, or an id or its first ${PREFIX_MIN} ` +
      'digits or more',
  );
}
