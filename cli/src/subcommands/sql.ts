import { Command, InvalidArgumentError, Option } from 'commander';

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

const SQL_HELP = `SQL: one SELECT, with inner and left joins; WHERE with IN, BETWEEN, LIKE, EXISTS and IN (SELECT …);
arithmetic; DISTINCT; GROUP BY with count, sum, avg, min and max; HAVING, ORDER BY, LIMIT and OFFSET.
A field within an object is address.city. Put text and times in single quotes, and unusual names in double quotes.`;

export function sqlCommand(terminal: Terminal): Command {
  return new Command('sql')
    .description('Answer a SELECT from the tables, as they are or as they were.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<select>', 'the statement, or - to read it from standard input')
    .option('--at <offset|time>', 'the tables after this batch, or at this time')
    .addOption(
      new Option('--every <interval>', 'the result through time, at intervals such as 15m, 1h, 1d, 1w or 1mo')
        .argParser(parseInterval)
        .conflicts('at'),
    )
    .option('--from <offset|time>', 'with --every: where the series begins (default: the first batch)')
    .option('--to <offset|time>', 'with --every: where it ends (default: now)')
    .option('--time-zone <zone>', 'with --every: the zone of the intervals, --from and --to (default: UTC)', parseZone)
    .addOption(countOption('--max-steps <steps>', 'the limit of work, about one step for each row that is read'))
    .addOption(definitionsOption())
    .addOption(asStoredOption())
    .addOption(recordedOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
A log records only primary keys. Pass --definitions to use your other indexes too. They are built
each time the log is opened, so they help most in "memoir studio". In its charts, text columns name
the lines. With --time-zone, times are still printed in UTC.`,
    )
    .addHelpText('after', `\n${SQL_HELP}`)
    .addHelpText(
      'after',
      examples({
        'Count by group': 'memoir sql ./data "select queue, count(*) from tasks group by queue"',
        'As it was yesterday at noon': `memoir sql ./data "select * from tasks where id = 't1'" --at 2026-03-01T12:00`,
        'On each day': 'memoir sql ./data "select count(*) from tasks where not done" --every 1d',
        'From a file, for another program': 'memoir sql ./data - --json < report.sql',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/sql.js')).runSql));
}

function parseZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw new InvalidArgumentError('It must be the name of a time zone, such as Europe/Berlin.');
  }
}

function parseInterval(text: string): string {
  if (/^[1-9]\d*(ms|s|m|h|d|w|mo|y)$/.test(text)) return text;
  throw new InvalidArgumentError('It must be a whole number with a unit, such as 1d: ms, s, m, h, d, w, mo or y.');
}
