import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function storesCommand(terminal: Terminal): Command {
  return new Command('stores')
    .description('List the stores of a program that uses openStores. The other commands take one with --store.')
    .argument('<data>', 'the root folder, or a PostgreSQL URL')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'The stores in a folder': 'memoir stores ./teams',
        "Those of postgresLogs with the name 'teams'": 'memoir stores postgres://app@localhost/shop --log teams',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/stores.js')).runStores));
}
