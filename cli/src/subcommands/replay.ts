import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { countOption, examples, jsonOption, parseOffset } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function replayCommand(terminal: Terminal): Command {
  return new Command('replay')
    .description('Run the recorded commands through a new release, and tell what differs. Changes nothing.')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .requiredOption('--definitions <module>', 'the definitions of the new release, with its commands')
    .option('--from <point>', 'the first batch: an offset, a time, today or yesterday (default: the oldest)')
    .option('--to <point>', 'the last batch (default: the newest)')
    .option('--ignore <names...>', 'tables, event types and fields that are meant to differ')
    .option('--exclude <offsets...>', 'batches whose commands must not run again', addOffset)
    .addOption(countOption('--limit <count>', 'the most items to print of each list').default(20))
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
The verdict is "untested" if no command could run, or if a handler reads a field of the user that
was not recorded.`,
    )
    .addHelpText(
      'after',
      examples({
        "Test the next release against yesterday's traffic":
          'memoir replay ./data --definitions dist/app.js --from yesterday',
        'Allow for a field that it adds': 'memoir replay ./data --definitions dist/app.js --ignore orders.createdAt',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/replay.js')).runReplay));
}

function addOffset(text: string, earlier: readonly number[] = []): readonly number[] {
  return [...earlier, parseOffset(text)];
}
