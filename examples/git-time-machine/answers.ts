import { posix } from 'node:path';

import { readAt } from 'memoir';

import { GitError } from './git.ts';
import { formatTree } from './ls-tree.ts';
import { formatNameStatus, statusOf } from './name-status.ts';
import { differences, type FileEvent, historyOf, tree } from './questions.ts';
import { parseQuoted } from './quoted-path.ts';
import { commitLine, count, print, say } from './terminal.ts';
import type { TimeMachine } from './time-machine.ts';
import { verifyTrees } from './verify.ts';

/** Prints the tree of a revision or date, like `git ls-tree -r`. */
export async function answerTree(machine: TimeMachine, point: string): Promise<void> {
  const files = await readAt(machine.store, await machine.offsetAt(point), (db) => [...tree(db)]);
  print(formatTree(files, machine.source.format));
}

/** Prints the files that differ, like `git diff-tree --name-status`. */
export async function answerDiff(machine: TimeMachine, from: string, to: string): Promise<void> {
  const start = await machine.offsetAt(from);
  const end = await machine.offsetAt(to);
  print(formatNameStatus(differences(machine.store, start, end), machine.source.format.quotePath));
}

/** Prints the commits that changed a file, newest first. */
export async function answerHistory(machine: TimeMachine, file: string): Promise<void> {
  await machine.catchUp();
  const { format, name } = machine.source;
  const quoted = parseQuoted(file);
  // The path may be plain, or quoted as git and this program print it.
  for (const path of quoted === undefined ? [file] : [file, quoted]) {
    const events = historyOf(machine.store, posix.normalize(`${format.prefix ?? ''}${path}`));
    if (events.length > 0) return print(events.map(eventLine).reverse().join(''));
  }
  throw new GitError('UnknownRevision', `no commit of ${name} has a file ${JSON.stringify(file)}`);
}

function eventLine(event: FileEvent): string {
  const { added, deleted } = event.after ?? { added: null, deleted: null };
  const lines = added === null || deleted === null ? '' : ` (+${added} −${deleted})`;
  return `${statusOf(event)} ${commitLine(event.commit)}${lines}\n`;
}

/** Compares trees with those of git. Returns false if one differs. */
export async function answerVerify(machine: TimeMachine, commits: number): Promise<boolean> {
  const { repository, name } = machine.source;
  if (repository === undefined) throw new GitError('NotARepository', `there is no git to hold ${name} against`);
  await machine.catchUp();
  const { verified, wrong } = await verifyTrees(machine, repository, commits);
  print(
    `${count(verified, 'commit')} verified: ${wrong.length === 0 ? 'every tree is what git lists' : 'trees differ'}\n`,
  );
  for (const id of wrong) say(`the tree of ${id} is not what git lists`);
  return wrong.length === 0;
}
