import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { controlOption, examples, jsonOption } from '../options/command-options.js';
import { addReadingOptions } from '../import/reading-options.js';
import type { Terminal } from '../output/terminal.js';

export function importCommand(terminal: Terminal): Command {
  const command = new Command('import')
    .description(
      'Write the rows of a CSV, TSV, NDJSON, JSON or Avro file to a table: all of them, or none if a line is ' +
        'refused. An interrupted import continues when you repeat the command. While the program runs, it must ' +
        'have opened a control socket.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<table>', 'the name of the table')
    .argument('<file>', 'the file; - for standard input')
    .requiredOption(
      '--definitions <module>',
      'a module that exports what the program passes to openStore: `tables` …, also `limits`, which are not stored',
    )
    .option('--dry-run', 'only say what would happen, and why a line would be refused')
    .addOption(
      new Option('--on-conflict <what>', 'for a row whose key is taken by another')
        .choices(['refuse', 'replace', 'skip'])
        .default('refuse'),
    )
    .option('--skip-refused', 'import the other rows if some are refused')
    .option('--create', 'create the data folder or log if it does not exist');
  addReadingOptions(command);
  return command
    .addOption(controlOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
If a CSV file has lines above its header, such as a report's title, the import skips those lines and
lists them in its output. Check that none of them was a row of data. Names of months must be
English.

Import a table before the tables that refer to it. Two tables whose rows refer to each other cannot
be imported.

A line is refused if it has more or fewer cells than the header, has text after a closing quote,
repeats the header, or orders day and month differently from an earlier date of its field. A line
can have 65,536 cells, and JSON that is nested 256 levels deep. Its length is limited to 32 times
rowBytesMax, or to 32 Mi characters if that is more.

After a restore, upgrade or failover of PostgreSQL, the command refuses to write until the program
has opened the log.

Before the command sends any rows to your running program, it loads its own copy of the store, and
checks the file against that copy. The machine therefore needs enough memory for two copies of the
store.

If your program has a store for each tenant, in folders, stop the program before you write from the
command line.`,
    )
    .addHelpText(
      'after',
      examples({
        'Look first, then import': 'memoir import ./data tasks tasks.csv --definitions ./dist/store.js --dry-run',
        'A file from a German spreadsheet, in which an empty cell means that there is no value':
          'memoir import ./data tasks aufgaben.csv --definitions ./dist/store.js \\\n' +
          '    --encoding windows-1252 --decimal comma --zone Europe/Berlin --empty absent --map "Fällig=due"',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/import.js')).runImport));
}
