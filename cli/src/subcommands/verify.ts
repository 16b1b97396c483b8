import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function verifyCommand(terminal: Terminal): Command {
  return new Command('verify')
    .description('Read the whole log and check every byte. Changes nothing. Exit code 4 means damage.')
    .argument('<data>', 'the data folder, a PostgreSQL URL, or a backup in s3://bucket/prefix')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'Are the data intact?': 'memoir verify ./data',
        'Check a backup every night': 'memoir verify /backup/data || mail -s "damaged backup" ops@example.com',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/verify.js')).runVerify));
}
