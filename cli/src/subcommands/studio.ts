import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import {
  asStoredOption,
  countOption,
  definitionsOption,
  examples,
  recordedOption,
} from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function studioCommand(terminal: Terminal): Command {
  return new Command('studio')
    .description('Show a store in the browser: tables at any moment, rows with their history, and the log.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .addOption(countOption('--port <port>', 'the port on 127.0.0.1 (default: a free one)'))
    .addOption(countOption('--keep <batches>', 'show only this many of the newest batches (default: all)'))
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addHelpText(
      'after',
      examples({
        'Look into a folder, also while its program runs': 'memoir studio ./data',
        'On a server, for a browser elsewhere: forward the port':
          'ssh -L 8080:127.0.0.1:8080 host memoir studio ./data --port 8080',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/studio.js')).runStudio));
}
