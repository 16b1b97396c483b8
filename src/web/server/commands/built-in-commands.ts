import * as t from 'io-ts';

import type { AnyCommand } from '../../../commands/command-types.js';
import { Rejection } from '../../../commands/rejection.js';
import { CONFIRM } from '../../protocol/commands.js';
import { REDO, UNDO } from '../../protocol/undo.js';
import { ServedCommand } from './served-command.js';

export function undoUnavailable(): Rejection {
  return new Rejection('UndoUnavailable', 'no command has canUndo, or what is served has no undo');
}

/** This command's handler runs only where no `UndoExecutor` takes the command. */
const REFUSING: AnyCommand = {
  codec: t.union([t.null, t.strict({ id: t.string })]),
  handler: () => {
    throw undoUnavailable();
  },
  options: {},
};

/** The handler has nothing to do: `runOnce` deletes the confirmed outcomes, as for any command. */
export const CONFIRMING = new ServedCommand(CONFIRM, { codec: t.null, handler: () => undefined, options: {} });

/** The undo and redo commands. Every server has them, since an unknown command would block its client's queue. */
export function undoCommands(): readonly ServedCommand[] {
  return [new ServedCommand(UNDO, REFUSING, 'undo'), new ServedCommand(REDO, REFUSING, 'redo')];
}
