import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function infoCommand(terminal: Terminal): Command {
  return new Command('info')
    .description('Tell what a log holds: its size, batches and tables, and who writes to it.')
    .argument('<data>', 'the data folder, a PostgreSQL URL, or a backup in s3://bucket/prefix')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
An idle backup in S3 reports its age once a minute. "divergedAt" marks the data of a node that
diverged from its cluster under memoir 0.13 or earlier.

To read PostgreSQL, a role needs USAGE on the schema, and SELECT on memoir_blocks and memoir_values;
with many stores, also on memoir_stores and memoir_processes. The URL "postgres://" alone takes the
rest from PGHOST, PGPORT, PGUSER and PGDATABASE.`,
    )
    .addHelpText(
      'after',
      examples({
        'What is this folder?': 'memoir info ./data',
        'A log in PostgreSQL': 'memoir info postgres://app@localhost/shop --log orders',
        'The offset of its newest batch, for a script': 'memoir info ./data --json | jq .head',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/info.js')).runInfo));
}
