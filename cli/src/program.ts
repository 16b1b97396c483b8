import { Command } from 'commander';

import { backupCommand, restoreCommand } from './commands/backup.js';
import { compactCommand } from './commands/compact.js';
import { diffCommand } from './commands/diff.js';
import { exportCommand } from './commands/export.js';
import { historyCommand } from './commands/history.js';
import { importCommand } from './commands/import.js';
import { infoCommand } from './commands/info.js';
import { lockCommand } from './commands/lock.js';
import { logCommand } from './commands/log.js';
import { planCommand } from './commands/plan.js';
import { repairCommand } from './commands/repair.js';
import { rowsCommand } from './commands/rows.js';
import { sqlCommand } from './commands/sql.js';
import { studioCommand } from './commands/studio.js';
import { undoCommand } from './commands/undo.js';
import { verifyCommand } from './commands/verify.js';
import { EXIT_CODES } from './failure.js';
import type { Terminal } from './output/terminal.js';

/** All commands, in the order of `memoir --help`. Each has its syntax in `commands`, and its work in `actions`. */
const COMMANDS = [
  infoCommand,
  rowsCommand,
  sqlCommand,
  historyCommand,
  logCommand,
  diffCommand,
  studioCommand,
  exportCommand,
  importCommand,
  undoCommand,
  planCommand,
  verifyCommand,
  repairCommand,
  compactCommand,
  backupCommand,
  restoreCommand,
  lockCommand,
];

/** @param write receives the text of `--help` */
export function createProgram(terminal: Terminal, write: (text: string) => void): Command {
  const program = new Command('memoir')
    .description('Reads any data folder of memoir, without the program that wrote it, also while that program runs.')
    .addHelpText('after', `\n${EXIT_CODES}\n\n"memoir COMMAND --help" has examples.`);
  for (const create of COMMANDS) program.addCommand(create(terminal));
  for (const command of [program, ...program.commands])
    command
      .exitOverride()
      .showHelpAfterError('("--help" has examples)')
      .configureOutput({ writeOut: write, writeErr: (text) => terminal.warn(text.trimEnd()) });
  return program;
}
