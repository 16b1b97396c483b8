import { Command, Option } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { countOption, examples, jsonOption, parseDuration, parseSeconds } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function backupCommand(terminal: Terminal): Command {
  return new Command('backup')
    .description(
      'Copy a log with its history to a folder or to S3, or update such a copy, also while its program writes.',
    )
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .argument('<to>', 'a folder that does not exist yet, the backup to update, or s3://bucket/prefix')
    .option('--update', 'copy only what is new, if the backup exists')
    .option('--every <seconds>', 'update it again and again, with this pause, until interrupted', parseSeconds)
    .option('--keep-history', 'refuse an update after an erasure if it would lose batches that only the backup has')
    .option('--retain <age>', 'in S3: delete history that is older, such as 30d or 12h', parseDuration)
    .option('--environment <name>', 'in S3: the name of this deployment; later writers must give the same')
    .option('--new-generation', 'in S3: begin with a whole copy, even if the log does not continue the backup')
    .option('--fail-fast', 'in S3, with --every: exit instead of retrying if the bucket, region or keys are wrong')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      examples({
        'A backup of today': 'memoir backup ./data /backup/data-$(date +%F)',
        'Keep a backup up to date': 'memoir backup ./data /backup/data --every 10',
        'Off site, every second': 'memoir backup ./data s3://backups/shop --every 1',
        'From PostgreSQL': 'memoir backup postgres://app@localhost/shop ./backup --log orders',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runBackup));
}

export function restoreCommand(terminal: Terminal): Command {
  return new Command('restore')
    .description('Copy a backup with its history to an empty folder, or to a new log in PostgreSQL.')
    .argument('<backup>', 'the folder that "memoir backup" made, any data folder, or s3://bucket/prefix')
    .argument('<data>', 'the data folder, or a PostgreSQL URL')
    .option('--at <offset|time>', 'only the history up to this batch, or this time')
    .addOption(
      new Option('--later-releases <choice>', 'with --at: keep them for the newest program, or forget them').choices([
        'keep',
        'forget',
      ]),
    )
    .addOption(countOption('--generation <number>', 'from S3: an earlier generation, as "memoir info" lists them'))
    .option('--if-empty', 'from S3: do nothing if the folder has data, or if there is no backup')
    .option('--replace', 'with --store: replace the store if it exists, once the copy is complete')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
With --at or --store, a download from S3 needs room in the system's temporary folder. So does one
for "verify", "repair --from" or "cluster restore".

With --later-releases, "keep" applies the renames and drops of later releases to the restored rows,
and "forget" leaves them out.

If you restore an earlier moment from S3 with --at, the backup has batches that the restored log
lacks, and so refuses uploads from that log. Before you start your program, run "memoir backup
--new-generation" once, which uploads a full copy of the restored log.`,
    )
    .addHelpText(
      'after',
      examples({
        'Go back to a backup, in a new or empty folder': 'memoir restore /backup/data-2026-03-01 ./data',
        'Go back to a moment': 'memoir restore /backup/data ./data --at 2026-03-01T10:30',
        'When a container starts': 'memoir restore s3://backups/shop ./data --if-empty',
        'Move a folder into PostgreSQL': 'memoir restore ./data postgres://app@localhost/shop --log orders',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/backup.js')).runRestore));
}
