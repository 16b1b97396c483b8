import { setTimeout as sleep } from 'node:timers/promises';
import type { Batch } from 'memoir';
import { skip } from 'rxjs';

import { GitError } from './git.ts';
import { type Summary, summary } from './questions.ts';
import type { tables } from './tables.ts';
import { commitLine, count, print, say } from './terminal.ts';
import type { TimeMachine } from './time-machine.ts';

const POLL_MS = 1000;

/** Follows HEAD until `signal` aborts. Prints each new commit, and the new result of a live query. */
export async function follow(machine: TimeMachine, signal: AbortSignal): Promise<void> {
  const { store } = machine;
  let answer: Summary | undefined;
  const batches = store.changes({ from: store.head + 1 }).subscribe((batch) => print(describe(batch)));
  const answers = store
    .live(summary)
    .pipe(skip(1))
    .subscribe((next) => (answer = next));
  const stopped = (): boolean => signal.aborted;
  let lastError: string | undefined;
  while (!stopped()) {
    try {
      await machine.catchUp();
      lastError = undefined;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      // Ctrl-C also ends git, which is no error. Others may be temporary, so each is printed only once.
      if (!stopped() && lastError !== error.message) say(error.message);
      lastError = error.message;
    }
    if (answer !== undefined) print(`  now ${count(answer.commits, 'commit')}, ${count(answer.files, 'file')}\n`);
    answer = undefined;
    await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
  batches.unsubscribe();
  answers.unsubscribe();
}

function describe({ id, changes }: Batch<typeof tables>): string {
  const commits = changes.filter((change) => change.table === 'commits');
  const files = changes.filter((change) => change.table === 'files').length;
  const [change] = commits;
  if (id !== undefined && change?.after !== undefined) return `${commitLine(change.after)} (${count(files, 'file')})\n`;
  const gone = commits.filter(({ kind }) => kind === 'delete').length;
  const back = commits.length - gone;
  return `HEAD stands on another line of history: ${count(gone, 'commit')} gone, ${count(back, 'commit')} back\n`;
}
