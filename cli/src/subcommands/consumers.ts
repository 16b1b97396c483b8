import { Argument, Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { controlOption, examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function consumersCommand(terminal: Terminal): Command {
  return new Command('consumers')
    .description(
      'List the named subscriptions and followers with their lag, or change one. To change one in a folder while the ' +
        'program runs, it must have opened a control socket.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .addArgument(new Argument('[action]', 'what to do').choices(['list', 'seek', 'reload', 'remove']).default('list'))
    .argument('[name]', 'the consumer to change')
    .option('--after <point>', 'with seek: continue after this offset or time, or after the "latest" batch')
    .option('--dry-run', 'show what it would skip, repeat or reload, and change nothing')
    .addOption(controlOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
If your program has a store for each tenant, in folders, stop the program before you write from the
command line.`,
    )
    .addHelpText(
      'after',
      examples({
        'See which are behind': 'memoir consumers ./data',
        'Preview skipping the batches up to 42': 'memoir consumers ./data seek billing --after 42 --dry-run',
        "Send today's events again": 'memoir consumers ./data seek billing --after today',
        'Load the rows of a copy again': 'memoir consumers ./data reload search',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/consumers.js')).runConsumers));
}
