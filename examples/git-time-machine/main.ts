import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { answerDiff, answerHistory, answerTree, answerVerify } from './answers.ts';
import { parseRequest, type Request, USAGE, UsageError } from './arguments.ts';
import { follow } from './follow.ts';
import { openRepository, resolveCommit } from './git-repository.ts';
import { GitError, type GitErrorCode } from './git.ts';
import { gitSource, type HistorySource } from './history-source.ts';
import { ProgressBar } from './progress-bar.ts';
import { recordedSource } from './recorded-history.ts';
import { endWithOutput, print, say } from './terminal.ts';
import { TimeMachine } from './time-machine.ts';
import { tour } from './tour.ts';

/** The repository of this example, which is the default. */
const HERE = resolve(import.meta.dirname, '../..');
/** The errors for which the recorded history is used. */
const NO_HISTORY: readonly GitErrorCode[] = ['GitMissing', 'NotARepository', 'NoCommits'];

endWithOutput();
// `process.exit` would discard output that is still being written.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  try {
    return await run(parseRequest(args));
  } catch (error) {
    if (error instanceof UsageError) {
      say(`${error.message}\nnpm start -s -- --help tells what there is.`);
      return 2;
    }
    if (!(error instanceof GitError)) throw error;
    say(error.message);
    return 1;
  }
}

async function run(request: Request): Promise<number> {
  if (request.kind === 'help') {
    print(USAGE);
    return 0;
  }
  const source = await openSource(request.path);
  const bar = new ProgressBar();
  const machine = new TimeMachine(source, {
    // Lines are counted only if they are shown, since this takes git as long as everything else.
    lines: request.kind === 'history' ? undefined : false,
    onProgress: (done, total) => bar.update(done, total),
  });
  try {
    return (await answer(machine, request, bar)) ? 0 : 1;
  } finally {
    bar.end();
  }
}

async function answer(
  machine: TimeMachine,
  request: Exclude<Request, { readonly kind: 'help' }>,
  bar: ProgressBar,
): Promise<boolean> {
  switch (request.kind) {
    case 'tree':
      await answerTree(machine, request.point);
      return true;
    case 'diff':
      await answerDiff(machine, request.from, request.to);
      return true;
    case 'history':
      await answerHistory(machine, request.file);
      return true;
    case 'verify':
      return answerVerify(machine, request.count);
    case 'tour':
      await machine.catchUp();
      bar.end();
      await tour(machine);
      if (request.watch) await followUntilStopped(machine);
      return true;
  }
}

async function openSource(path: string | undefined): Promise<HistorySource> {
  if (path !== undefined) return gitSource(await openRepository(path));
  const source = existsSync(join(HERE, '.git')) ? await openHistory(HERE) : undefined;
  if (source === undefined)
    say('There is no history of git to read here: this is the recorded one that ships with the example.');
  return source ?? recordedSource();
}

async function openHistory(path: string): Promise<HistorySource | undefined> {
  try {
    const repository = await openRepository(path);
    await resolveCommit(repository, 'HEAD');
    return gitSource(repository);
  } catch (error) {
    if (!(error instanceof GitError && NO_HISTORY.includes(error.code))) throw error;
    say(error.message);
    return undefined;
  }
}

async function followUntilStopped(machine: TimeMachine): Promise<void> {
  const { repository, name } = machine.source;
  if (repository === undefined) return say(`Nothing will happen to ${name}, so there is nothing to follow.`);
  const stop = new AbortController();
  // npm forwards signals that the terminal has already sent, so repeated ones are ignored.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => stop.abort());
  say(`Following HEAD of ${name}: new commits appear here as they are made. Ctrl-C stops.`);
  await follow(machine, stop.signal);
}
