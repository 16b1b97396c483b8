import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function storesCommand(terminal: Terminal): Command {
  return new Command('stores')
    .description(
      'List the stores of openStores, with their releases and parked work. Other commands take one with --store.',
    )
    .argument('<data>', 'the root folder, or a PostgreSQL URL')
    .option('--long', 'print the table also into a pipe, which otherwise gets only the names')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
In JSON, "state" is current, behind, unlisted, empty or unreadable. An unreadable store does not
change the exit code.`,
    )
    .addHelpText(
      'after',
      examples({
        'The stores in a folder': 'memoir stores ./teams',
        'Those that the running release has not reached': 'memoir stores ./teams --long | grep -e behind -e before',
        "Those of postgresLogs with the name 'teams'": 'memoir stores postgres://app@localhost/shop --log teams',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/stores.js')).runStores));
}
