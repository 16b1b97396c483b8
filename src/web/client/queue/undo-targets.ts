// An undo behind a queued command means that command, even if the server then rejects it. So the undo has the command's
// id as its input (src/web/client/README.md#queued-commands).

import { isUndo, REDO, UNDO, type UndoInput } from '../../protocol/undo.js';
import { idOfCommand, type QueuedCommand } from './command-queue.js';

/** The id of the command that an undo or a redo names, if any. */
function targetOf({ name, input }: QueuedCommand): string | undefined {
  return isUndo(name) ? (input as UndoInput)?.id : undefined;
}

/**
 * Plays commands on an undo and a redo stack, as the server will if it accepts them all. Gives each undo and redo of
 * `client` that has no target the top of its stack. Returns true if it has changed a command.
 */
export function nameTargets(
  commands: readonly QueuedCommand[],
  client: string,
  isUndoable: (name: string) => boolean,
): boolean {
  const undoStack: string[] = [];
  const redoStack: string[] = [];
  /** The newest command that empties the redo stack. A redo that names it does nothing, even if it is rejected. */
  let newest: string | undefined;
  let hasChanged = false;
  for (const command of commands) {
    const { name } = command;
    if (isUndo(name)) {
      const [from, onto] = name === UNDO ? [undoStack, redoStack] : [redoStack, undoStack];
      const top = name === UNDO ? from.at(-1) : (from.at(-1) ?? newest);
      if (command.client === client && command.input === null && top !== undefined) {
        command.input = { id: top };
        hasChanged = true;
      }
      const target = targetOf(command) ?? top;
      if (name === REDO && newest !== undefined && target === newest) continue;
      const at = from.lastIndexOf(target!);
      if (at >= 0) from.splice(at, 1);
      onto.push(idOfCommand(command));
    } else if (isUndoable(name)) {
      newest = idOfCommand(command);
      undoStack.push(newest);
      redoStack.length = 0;
    }
  }
  return hasChanged;
}
