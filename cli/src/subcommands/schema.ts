import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { definitionsOption, examples } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function schemaCommand(terminal: Terminal): Command {
  return new Command('schema')
    .description('Print the Avro schema of a table or an event.')
    .argument('[data]', 'the data folder, or a PostgreSQL URL; not needed with --definitions')
    .addOption(new Option('--table <name>', "the schema of this table's rows").conflicts('event'))
    .option('--event <type>', "the schema of this event's data")
    .addOption(definitionsOption())
    .addHelpText(
      'after',
      examples({
        'The schema that "export --format avro" writes': 'memoir schema ./data --table tasks > tasks.avsc',
        'Without a log': 'memoir schema --definitions ./dist/store.js --event Paid',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/schema.js')).runSchema));
}
