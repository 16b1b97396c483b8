import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function backupCommand(terminal: Terminal): Command {
  return new Command('backup')
    .description('Copy a data folder, also while its program writes to it. The copy is verified.')
    .argument('<data>', 'the data folder')
    .argument('<to>', 'a folder that does not exist yet')
    .addOption(jsonOption())
    .addHelpText('after', examples({ 'A backup of today': 'memoir backup ./data /backup/data-$(date +%F)' }))
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runBackup));
}

export function restoreCommand(terminal: Terminal): Command {
  return new Command('restore')
    .description('Copy a backup to the place of a data folder, which must be empty or missing.')
    .argument('<backup>', 'the folder that "memoir backup" made')
    .argument('<data>', 'the data folder')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'Go back to a backup, and keep the present data':
          'mv ./data ./data-old && memoir restore /backup/data-2026-03-01 ./data',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runRestore));
}
