import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { asStoredOption, countOption, definitionsOption, examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function logCommand(terminal: Terminal): Command {
  return new Command('log')
    .description('Print the batches of the log, oldest first: what was changed, when and by whom.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .option('--from <offset|time>', 'begin with this batch, or with the first one after this time')
    .addOption(countOption('--last <batches>', 'begin so many batches before the end'))
    .addOption(countOption('--limit <batches>', 'at most so many batches'))
    .option('--table <name>', 'only changes of this table')
    .option('--actor <name>', 'only batches whose meta has this actor')
    .option('--follow', 'go on with new batches as they are written, until interrupted')
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(jsonOption())
    .addOption(
      new Option('--format <format>', "print JSON: a line for each change in Debezium's envelope, or for each event")
        .choices(['debezium', 'cloudevents'])
        .conflicts('json'),
    )
    .addHelpText(
      'after',
      examples({
        'What happened last?': 'memoir log ./data --last 20',
        'What does ada change now?': 'memoir log ./data --last 0 --follow --actor ada',
        'All changes of a table since a moment, for another program':
          'memoir log ./data --table tasks --from 2026-03-01T12:00 --json',
        'New events, as CloudEvents': 'memoir log ./data --last 0 --follow --format cloudevents',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/log.js')).runLog));
}
