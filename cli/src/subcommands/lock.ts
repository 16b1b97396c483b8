import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function lockCommand(terminal: Terminal): Command {
  return new Command('lock')
    .description('Tell which process has a log open for writing; or take the log from it.')
    .argument('<data>', 'the data folder, a PostgreSQL URL, or s3://bucket/prefix')
    .option('--take-over', 'free the log from its process; in S3, let a manual claim lapse')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
In S3, --take-over lets a manual claim lapse after 30 seconds without a renewal, and changes no
other claim.

In PostgreSQL, --take-over frees the log once the writing process has sent no heartbeat for 3
seconds. A writer sends three heartbeats in each takeoverMs. So if you have raised that option above
9 seconds, --take-over can take the log from a healthy writer.`,
    )
    .addHelpText(
      'after',
      examples({
        'Who writes to this folder?': 'memoir lock ./data',
        'Its process hangs, and another one must start': 'memoir lock ./data --take-over',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/lock.js')).runLock));
}
