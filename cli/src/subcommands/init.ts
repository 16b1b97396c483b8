import { Command } from 'commander';

import { lazyAction } from '../lazy-action.js';
import { examples } from '../options/command-options.js';
import type { Terminal } from '../output/terminal.js';

export function initCommand(terminal: Terminal): Command {
  return new Command('init')
    .description('Add a small server, with tests and scripts, to a project. Overwrites nothing.')
    .argument('[project]', 'the folder in which memoir is installed', '.')
    .option('--folder <name>', 'the subfolder for the new files', 'server')
    .option('--cluster', 'write a server for three Raft nodes, with files for Compose and Kubernetes')
    .addHelpText(
      'after',
      `
If a script such as "test" exists, the new one is named "server:test". If memoir was installed from
a tarball in another folder, that is copied next to package.json, where the Dockerfile finds it, and
the dependency then points to the copy.`,
    )
    .addHelpText(
      'after',
      examples({
        'Start a project, after installing the tarball of memoir': 'memoir init',
        'The project already has a folder named server': 'memoir init --folder backend',
      }),
    )
    .action(lazyAction(terminal, async () => (await import('../actions/init.js')).runInit));
}
