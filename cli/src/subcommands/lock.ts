import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function lockCommand(terminal: Terminal): Command {
  return new Command('lock')
    .description('Tell which process has a data folder open for writing; or take the folder from it.')
    .argument('<data>', 'the data folder')
    .option('--take-over', 'free the folder: its process can write no more, and loses nothing that it has acknowledged')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'Who writes to this folder?': 'memoir lock ./data',
        'Its process hangs, and another one must start': 'memoir lock ./data --take-over',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/lock.js')).runLock));
}
