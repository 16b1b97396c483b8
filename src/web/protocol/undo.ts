// Every server has two commands that undo and redo the commands of their user. Their input is null. A client queues
// them like any other command, so they run once and in order.

export const UNDO = 'memoir.undo';
export const REDO = 'memoir.redo';

/** What an undo or a redo returns: the name of the command that it has undone or redone, or null if there was none. */
export type UndoResult = { readonly command: string } | null;
