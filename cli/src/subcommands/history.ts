import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { asStoredOption, definitionsOption, examples, jsonOption, recordedOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function historyCommand(terminal: Terminal): Command {
  return new Command('history')
    .description('Print all changes of a row, oldest first, with who made them.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<table>', 'the name of the table')
    .argument('<key...>', 'the primary key, each part as an argument')
    .option('--from <offset|time>', 'begin with this batch, or with the first one after this time')
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'Who changed this task?': 'memoir history ./data tasks t1',
        'A row whose key has two parts': 'memoir history ./data stock paris 17',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/history.js')).runHistory));
}
