import { Command, Option } from 'commander';

import { definitionsOption } from '../options/command-options.js';
import { examples } from '../options/examples.js';
import { Source } from '../data/source.js';
import { writeTable, type Format } from '../output/table-file.js';
import type { Terminal } from '../output/terminal.js';

interface Options {
  readonly format: Format;
  readonly at?: string;
  readonly bom?: boolean;
  readonly definitions?: string;
}

export function exportCommand(terminal: Terminal): Command {
  return new Command('export')
    .description(
      'Write a table to standard output. Text that a spreadsheet would run as a formula gets a single quote in ' +
        'front, which "import" removes.',
    )
    .argument('<data>', 'the data folder')
    .argument('<table>', 'the name of the table')
    .addOption(new Option('--format <format>', 'the format').choices(['csv', 'ndjson', 'json']).default('csv'))
    .option('--at <offset|time>', 'the rows after this batch, or at this time')
    .option('--bom', 'begin with a byte order mark, by which Excel recognises UTF-8')
    .addOption(definitionsOption())
    .addHelpText(
      'after',
      examples({
        'For a spreadsheet': 'memoir export ./data tasks --bom > tasks.csv',
        'The rows as they were, to import them again':
          'memoir export ./data tasks --format ndjson --at 1200 > tasks.ndjson',
      }),
    )
    .action(async (dir: string, name: string, { format, at, bom = false, definitions }: Options) => {
      const source = await Source.open(terminal, dir, definitions);
      const table = source.table(name);
      const offset = at === undefined ? undefined : await source.offsetAt(at);
      if (bom) await terminal.write('\ufeff');
      await source.rows(name, offset, (rows) => writeTable(terminal, table, rows, format));
    });
}
