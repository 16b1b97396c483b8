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
      examples({
        'Deploy the release in this folder': 'memoir deploy',
        'Only if it can be rolled back': 'memoir deploy --require-safe',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/deploy.js')).runDeploy));
}
