import { Command } from 'commander';

import manifest from '../package.json' with { type: 'json' };
import { backupCommand, restoreCommand } from './subcommands/backup.js';
import { clusterCommand } from './subcommands/cluster.js';
import { compactCommand } from './subcommands/compact.js';
import { consumersCommand } from './subcommands/consumers.js';
import { diffCommand } from './subcommands/diff.js';
import { exportCommand } from './subcommands/export.js';
import { historyCommand } from './subcommands/history.js';
import { importCommand } from './subcommands/import.js';
import { infoCommand } from './subcommands/info.js';
import { initCommand } from './subcommands/init.js';
import { lockCommand } from './subcommands/lock.js';
import { logCommand } from './subcommands/log.js';
import { planCommand } from './subcommands/plan.js';
import { repairCommand } from './subcommands/repair.js';
import { replayCommand } from './subcommands/replay.js';
import { rowsCommand } from './subcommands/rows.js';
import { schemaCommand } from './subcommands/schema.js';
import { sqlCommand } from './subcommands/sql.js';
import { storesCommand } from './subcommands/stores.js';
import { studioCommand } from './subcommands/studio.js';
import { deployCommand, superviseCommand } from './subcommands/supervise.js';
import { undoCommand } from './subcommands/undo.js';
import { verifyCommand } from './subcommands/verify.js';
import { EXIT_CODES } from './failure.js';
import type { Terminal } from './output/terminal.js';

/** The commands on logs, in the order of `--help`. Each has its syntax in `subcommands`, and its work in `actions`. */
const COMMANDS = [
  infoCommand,
  rowsCommand,
  sqlCommand,
  historyCommand,
  logCommand,
  diffCommand,
  studioCommand,
  schemaCommand,
  exportCommand,
  importCommand,
  undoCommand,
  consumersCommand,
  planCommand,
  replayCommand,
  verifyCommand,
  repairCommand,
  compactCommand,
  backupCommand,
  restoreCommand,
  lockCommand,
  storesCommand,
];

/** @param write receives the text of `--help` and `--version` */
export function createProgram(terminal: Terminal, write: (text: string) => void): Command {
  const program = new Command('memoir')
    .description(
      'Reads any data folder of memoir, or log in PostgreSQL, without the program that wrote it, also while that ' +
        'program runs.',
    )
    .version(manifest.version, '--version', 'print the version of memoir')
    .addHelpText('after', `\n${EXIT_CODES}\n\n"memoir COMMAND --help" has examples.`);
  for (const create of COMMANDS)
    program.addCommand(
      create(terminal)
        .option(
          '--log <name>',
          'with a URL: the name of the log, or that of postgresLogs. The password can be in PGPASSWORD',
        )
        .option('--schema <name>', "with a URL: the schema of memoir's tables (default: by the search_path)"),
    );
  for (const command of program.commands)
    if (command.name() !== 'stores')
      command.option('--store <name>', 'with a root folder or a URL: one of many stores');
  // These work on a node and on a project, so they have none of the options that name a log.
  for (const create of [clusterCommand, initCommand, superviseCommand, deployCommand])
    program.addCommand(create(terminal));
  for (const command of [program, ...program.commands])
    command
      .exitOverride()
      .showHelpAfterError('("--help" has examples)')
      .configureOutput({ writeOut: write, writeErr: (text) => terminal.warn(text.trimEnd()) });
  return program;
}
