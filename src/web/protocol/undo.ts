// Every server has two commands that undo and redo the commands of their user. A client queues them like any other
// command, so they run once and in order.

export const UNDO = 'memoir.undo';
export const REDO = 'memoir.redo';

export function isUndo(name: string): boolean {
  return name === UNDO || name === REDO;
}

/** The id of the command to take back, which for a redo is an undo. Null means the newest one. */
export type UndoInput = { readonly id: string } | null;

/** What an undo or a redo returns: the name of the command that it has undone or redone, or null if there was none. */
export type UndoResult = { readonly command: string } | null;
