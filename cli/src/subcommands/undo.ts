import { Command, InvalidArgumentError } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { controlOption, examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function undoCommand(terminal: Terminal): Command {
  return new Command('undo')
    .description(
      'Restore the rows that a batch has changed, in a new batch. Refused if one of them has changed since, or if ' +
        'the batch has events. While the program runs, it must have opened a control socket.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<offset>', 'the batch, as "memoir log" shows it', parseOffset)
    .option('--definitions <module>', "the program's definitions; not needed while it runs")
    .addOption(controlOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'See what a batch has changed': 'memoir diff ./data 41 42',
        'Undo it': 'memoir undo ./data 42 --definitions ./dist/store.js',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/undo.js')).runUndo));
}

function parseOffset(text: string): number {
  if (!/^[1-9]\d{0,15}$/.test(text)) throw new InvalidArgumentError('It must be the number of a batch.');
  return Number(text);
}
