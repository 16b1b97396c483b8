import { Argument, Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples, jsonOption, parseSeconds } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

const ACTIONS = ['status', 'transfer', 'remove', 'restore', 'resume', 'delete-history', 'recover'];

export function clusterCommand(terminal: Terminal): Command {
  return new Command('cluster')
    .description(
      "Show or change a cluster through a node's control socket, or recover a stopped node as a new cluster. The " +
        'status exits with 1 if this node does not work, and with 10 if only another member does not.',
    )
    .argument('<dir>', "the folder of the node's control socket; with recover, its Raft folder")
    .addArgument(new Argument('[action]', 'what to do').choices(ACTIONS).default('status'))
    .argument(
      '[target]',
      'with transfer and remove: a member; with restore: a backup, also in S3, or a snapshot ' +
        'file; with resume: an effect; with delete-history: the offset of the last batch to delete',
    )
    .option('--yes', 'confirm remove, restore, delete-history or recover, which otherwise show a preview')
    .option(
      '--force',
      'with remove: even if no reachable majority remains; with delete-history: even if subscribers lag',
    )
    .option(
      '--from <moment>',
      'with resume: deliver all pending events (earliest), none (latest), those since the restore (restore), or ' +
        'those since a time',
    )
    .option('--keep-history', "with restore: give all members the backup's history (default for a folder)")
    .option('--no-keep-history', "with restore: restore only the backup's state, and lose its events and its past")
    .option('--timeout <seconds>', 'how long to wait (default: 10, or 60 to restore or delete)', parseSeconds)
    .option('--advertise <host:port>', 'with recover: the new address of the node')
    .option('--binary <path>', 'with recover: the path of raftd')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Actions:
  status                 shows each member's state, lag and release, and the progress of a deploy
  transfer [ID]          changes the leader; without an id, run it on the leader
  remove ID              removes a member, if a reachable majority remains
  restore BACKUP         on the leader: replaces the state with a backup folder or snapshot file
  resume EFFECT          resumes an effect that waits after a restore
  delete-history OFFSET  deletes the batches up to that offset on every member
  recover                turns a stopped node into a new cluster; <dir> is its Raft folder`,
    )
    .addHelpText(
      'after',
      examples({
        "See each member's lag and clock, and how far a deploy is": 'memoir cluster ./data/state status',
        'Make b the leader': 'memoir cluster ./data/state transfer b',
        'Remove a member that is gone': 'memoir cluster ./data/state remove c --yes',
        'On the leader, replace the state with a backup': 'memoir cluster ./data/state restore /backup/state --yes',
        'After a restore, deliver the pending emails': 'memoir cluster ./data/state resume emails --from earliest',
        'Delete the batches up to 5000 on every member': 'memoir cluster ./data/state delete-history 5000 --yes',
        'Read how to continue after a lost majority': 'memoir cluster ./data/raft recover',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/cluster.js')).runCluster));
}
