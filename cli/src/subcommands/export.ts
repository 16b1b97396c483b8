import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { asStoredOption, definitionsOption, examples, recordedOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function exportCommand(terminal: Terminal): Command {
  return new Command('export')
    .description(
      'Write a table to standard output. Text that a spreadsheet would run as a formula gets a single quote in ' +
        'front, which "import" removes. For a database, say --plain.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<table>', 'the name of the table')
    .addOption(new Option('--format <format>', 'the format').choices(['csv', 'ndjson', 'json', 'avro']).default('csv'))
    .addOption(
      new Option('--compression <codec>', 'for Avro (default: deflate)').choices(['deflate', 'snappy', 'null']),
    )
    .option('--at <offset|time>', 'the rows after this batch, or at this time')
    .option('--bom', 'begin with a byte order mark, by which Excel recognises UTF-8')
    .addOption(
      new Option(
        '--plain',
        "CSV with unaltered values, for DuckDB and PostgreSQL's COPY; not safe for spreadsheets",
      ).conflicts('bom'),
    )
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addHelpText(
      'after',
      examples({
        'For a spreadsheet': 'memoir export ./data tasks --bom > tasks.csv',
        'For a database': 'memoir export ./data tasks --plain > tasks.csv',
        'For Avro tools': 'memoir export ./data tasks --format avro > tasks.avro',
        'The rows as they were, to import them again':
          'memoir export ./data tasks --format ndjson --at 1200 > tasks.ndjson',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/export.js')).runExport));
}
