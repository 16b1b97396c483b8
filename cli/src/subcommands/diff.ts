import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { asStoredOption, definitionsOption, examples, jsonOption, recordedOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function diffCommand(terminal: Terminal): Command {
  return new Command('diff')
    .description('Print what differs between two states: each row that was inserted, updated or deleted.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<from>', 'the offset or time of the first state')
    .argument('[to]', 'the offset or time of the second one; by default, the newest state')
    .option('--table <name>', 'only rows of this table')
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'What has changed since batch 1200?': 'memoir diff ./data 1200',
        'What did the night job do?': 'memoir diff ./data 2026-03-01T01:00 2026-03-01T05:00 --table tasks',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/diff.js')).runDiff));
}
