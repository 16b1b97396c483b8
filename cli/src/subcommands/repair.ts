import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function repairCommand(terminal: Terminal): Command {
  return new Command('repair')
    .description(
      'Keep the batches that are intact, up to the newest that can be reached, and move the rest to a folder beside ' +
        'them. Stop the program first. In PostgreSQL, it only removes damaged snapshots.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .option('--from <backup>', 'restore what is damaged from this folder or s3://bucket/prefix, and drop no batch')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
If a repair is interrupted, repeat it. If the file "consumers" is damaged, consumers continue from
the backup's positions, or else start again. For damaged batches in PostgreSQL, restore a backup.

A repair refuses to drop a file whose header is intact, but names a format or an Avro codec that
this version does not know.`,
    )
    .addHelpText(
      'after',
      examples({
        'See first what a repair would keep': 'memoir verify ./data',
        'Lose nothing, with a backup': 'memoir repair ./data --from /backup/data',
        'Copy the folder, then repair it': 'cp -a ./data ./data-damaged && memoir repair ./data',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/repair.js')).runRepair));
}
