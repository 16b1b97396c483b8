import { count, print } from './terminal.ts';
import type { TimeMachine } from './time-machine.ts';
import { showChanges } from './tour-changes.ts';
import { showCluster } from './tour-cluster.ts';
import { showPast } from './tour-past.ts';

/** Prints the three uses of memoir, each with its calls and their results. */
export async function tour({ store, source }: TimeMachine): Promise<void> {
  const { commits, files } = store.now();
  const lines = [
    `memoir has loaded ${source.name}: ${count(commits.size, 'commit')}, ${count(files.size, 'file')}.`,
    'Each first-parent commit is one transaction in the log, and each file is a row of a table.',
    ...part('1. Subscribe to changes', await showChanges(store)),
    ...part('2. Replay the past into a new projection', await showPast(store)),
    ...part('3. Run as a replicated state machine', await showCluster()),
    '',
    'The code is in examples/git-time-machine. For more, run: npm start -- --help',
  ];
  print(`${lines.join('\n')}\n`);
}

function part(heading: string, lines: readonly string[]): string[] {
  return ['', heading, ...lines.map((line) => `   ${line}`)];
}
