import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function backupCommand(terminal: Terminal): Command {
  return new Command('backup')
    .description(
      'Copy a log with its history to a new folder, also while its program writes to it. The copy is verified.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<to>', 'a folder that does not exist yet')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'A backup of today': 'memoir backup ./data /backup/data-$(date +%F)',
        'From PostgreSQL': 'memoir backup postgres://app@localhost/shop ./backup --log orders',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runCopy));
}

export function restoreCommand(terminal: Terminal): Command {
  return new Command('restore')
    .description('Copy a backup with its history to an empty folder, or to a new log in PostgreSQL.')
    .argument('<backup>', 'the folder that "memoir backup" made, or any data folder')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'Go back to a backup, and keep the present data':
          'mv ./data ./data-old && memoir restore /backup/data-2026-03-01 ./data',
        'Move a folder into PostgreSQL': 'memoir restore ./data postgres://app@localhost/shop --log orders',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runCopy));
}
