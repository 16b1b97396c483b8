import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import {
  asStoredOption,
  countOption,
  definitionsOption,
  examples,
  jsonOption,
  recordedOption,
} from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

/** Such as `queue = 'mail' and (priority >= 5 or not done = true)`. It is parsed, and never run as code. */
const WHERE_HELP = `Conditions: FIELD = VALUE, also with != < <= > >=; FIELD contains VALUE, for text and lists;
FIELD is null, FIELD is missing, also with "is not"; joined by "and", "or", "not" and parentheses.
As in memoir sql, "is null" also matches a missing field and NaN.
A field within an object is "address.city". Put text with spaces in single quotes.
Text is case-sensitive. Compared with a time, a date such as 2026-03-01 means that whole day in UTC.`;

export function rowsCommand(terminal: Terminal): Command {
  return new Command('rows')
    .description('Print the rows of a table, as they are or as they were.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<table>', 'the name of the table')
    .option('--where <condition>', 'only rows for which this holds')
    .option('--at <offset|time>', 'the rows after this batch, or at this time')
    .addOption(countOption('--limit <rows>', 'at most so many rows'))
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addOption(jsonOption())
    .addHelpText('after', `\n${WHERE_HELP}`)
    .addHelpText(
      'after',
      `
As a time, "today" and "yesterday" mean the start of that day.

--definitions can be TypeScript that Node runs. For other TypeScript, pass the compiled file, or
install tsx and set NODE_OPTIONS="--import tsx".`,
    )
    .addHelpText(
      'after',
      examples({
        'Rows that fulfil a condition': `memoir rows ./data tasks --where "queue = mail and priority >= 5"`,
        'One row as it was yesterday at noon': `memoir rows ./data tasks --where "id = t1" --at 2026-03-01T12:00`,
        'All rows, for another program': 'memoir rows ./data tasks --json | jq .title',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/rows.js')).runRows));
}
