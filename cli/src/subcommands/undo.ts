import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { controlOption, examples, jsonOption, parseOffset } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function undoCommand(terminal: Terminal): Command {
  return new Command('undo')
    .description(
      'Restore the rows that a batch has changed, in a new batch. Without --merge, it is refused if one of them has ' +
        'changed since. While the program runs, it must have opened a control socket. In a cluster, run it on ' +
        'the leader.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<offset>', 'the batch, as "memoir log" shows it', parseOffset)
    .option('--merge', 'take back only the fields that the batch changed, and keep later work')
    .option('--actor <name>', 'with --merge: undo all batches of this actor from <offset> on')
    .option('--to <offset>', 'with --actor: the last batch (default: the newest)', parseOffset)
    .addOption(
      new Option(
        '--resolve <side>',
        'in conflicts, keep the present values (ours) or restore the old ones (theirs)',
      ).choices(['ours', 'theirs']),
    )
    .option('--keep-events', 'undo batches with events too; the events stay in the log')
    .option('--dry-run', 'show the changes and conflicts, and undo nothing')
    .option('--definitions <module>', "the program's definitions; not needed while it runs")
    .addOption(controlOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
In a cluster, <data> is the folder of the leader's fileLog, not its Raft folder.

If your program has a store for each tenant, in folders, stop the program before you write from the
command line.`,
    )
    .addHelpText(
      'after',
      examples({
        'See what a batch has changed': 'memoir diff ./data 41 42',
        'Undo it': 'memoir undo ./data 42 --definitions ./dist/store.js',
        'Preview the undo of what ada did': 'memoir undo ./data 42 --to 60 --actor ada --merge --dry-run',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/undo.js')).runUndo));
}
