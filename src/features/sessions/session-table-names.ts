/** A row for each queue of commands. */
export const SESSIONS = 'memoir.sessions';
/** The unconfirmed outcomes of queues. A command that was accepted without a value needs no row. */
export const OUTCOMES = 'memoir.outcomes';
/** The outcomes of commands with an id. */
export const COMMAND_IDS = 'memoir.commandIds';

/** They record that commands have run, so undo leaves them alone, and erasure changes them. */
export const SESSION_TABLES: ReadonlySet<string> = new Set([SESSIONS, OUTCOMES, COMMAND_IDS]);

/** Replaces the stored digest of an erased input, from which a short value could be guessed. It matches any input. */
export const ERASED_DIGEST = -1;
