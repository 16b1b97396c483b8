import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function superviseCommand(terminal: Terminal): Command {
  return new Command('supervise')
    .description('Run a server as a child process, which "memoir deploy" replaces without a failed request.')
    .argument('[project]', 'the release to start if DEPLOY_DIR has no link "current"', '.')
    .option('--folder <name>', 'the subfolder of each release that has main.ts', 'server')
    .option('--restart-hung', 'kill and restart a server that has served, and then does not respond for a minute')
    .addHelpText(
      'after',
      `
Each server and each plan gets the supervisor's variables, and its flags for the sizes of the heap
and the stack. Put other flags of Node into NODE_OPTIONS.

In a container, keep DEPLOY_DIR and the releases on a volume. Replacing the container restarts the
supervisor, so deploy inside it, as with "docker exec".

The supervisor restarts a server that exits, or whose log has failed. If the supervisor is killed,
its servers stop too. After a crash, running requests get 503. While no release serves, the
supervisor tries "current" every five seconds, and then the failed deploys in the file "unfinished".
After a restore or a repair, it starts no release until you deploy one. If DATA_DIR is empty
but had data, it serves a restored backup, but never a new store.

If the server uses claimedLog, as the starter does with BACKUP_URL, each release passes its claim on
the backup to the next, which lengthens the pause of a deploy. /health answers 503 while a server
hangs, and while no release can start.

If one of your routes streams its response, send heartbeats, because the supervisor closes a
response after two minutes without data.`,
    )
    .addHelpText(
      'after',
      examples({ 'With DEPLOY_DIR, DATA_DIR and the other variables of the server set': 'memoir supervise' }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/supervise.js')).runSupervise));
}

export function deployCommand(terminal: Terminal): Command {
  return new Command('deploy')
    .description('Let the supervisor of DEPLOY_DIR check a release, and hand over to it.')
    .argument('[project]', 'the folder of the release', '.')
    .option('--folder <name>', 'the subfolder that has schema.ts', 'server')
    .option('--require-safe', 'exit with 7 unless going back is safe, and no projection differs')
    .option('--require-equal-projections', 'exit with 7 if a projection differs, as after a forgotten version')
    .option('--skip-plan', 'run no plan, even with --require-equal-projections')
    .addHelpText(
      'after',
      `
Only the server's user can deploy, and a second deploy is refused while one runs. Interrupting or
killing the command, or its parent, cancels the deploy until it prints "takes over".

The warm-up has no time limit, and the command prints why a standby is not warm. The takeover fails
after ten minutes, so connect to other services before runServer.

- If the plan fails, the old process keeps serving. The exit code is the plan's.
- If the disk is full, or the new release exits before it is warm, the old process keeps serving.
  The exit code is 1.
- If the takeover fails, the old release starts again, if it can read the data. The exit code is 1.
- If the old process crashes before the warm-up, it starts again. During it, the handover begins.
  The exit code is 0.
- If the supervisor stops, its next start tries "current", and then the new release. The exit code
  is 1, or 0 if the handover ends first.`,
    )
    .addHelpText(
      'after',
      examples({
        'Deploy the release in this folder': 'memoir deploy',
        'Only if it can be rolled back': 'memoir deploy --require-safe',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/deploy.js')).runDeploy));
}
