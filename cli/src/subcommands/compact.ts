import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { countOption, examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function compactCommand(terminal: Terminal): Command {
  return new Command('compact')
    .description(
      'Delete old batches and their snapshots to free disk space. Rows stay as they are, but older states are gone. ' +
        'The batches after the two newest snapshots stay. For a folder, stop the ' +
        'program first.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .addOption(countOption('--keep <batches>', 'how many of the newest batches to keep').makeOptionMandatory())
    .option('--definitions <module>', "the program's definitions, to save a new snapshot: then more can be deleted")
    .option('--ignore-consumers', 'in a folder, also delete what named consumers have not read')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'The disk is full': 'memoir compact ./data --keep 1000',
        'Delete as much as possible': 'memoir compact ./data --keep 0 --definitions ./dist/store.js',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/compact.js')).runCompact));
}
