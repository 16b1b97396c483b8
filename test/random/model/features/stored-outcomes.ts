// What a server remembers of commands, and whether it has room for more. It is folded from the entries of the model, so
// it follows restores and erasures.
import type { Model } from '../harness/model.js';

export const ID_MS = 5 * 60_000;

/** The manual says "about 500 bytes" for a row. */
const ROW_BYTES = { least: 350, most: 750 };

/** A command has an id, or a client and a sequence. */
export interface Identity {
  readonly user: string;
  readonly id?: string;
  readonly client?: string;
  readonly sequence?: number;
  readonly confirmed?: number;
}

export interface StoredOutcome extends Identity {
  /** Of a rejection. */
  readonly code?: string | undefined;
  /** The result, or the data of a rejection. After an erasure, it may be a pattern. */
  readonly note?: unknown;
}

/** The outcomes of a user that have not expired at a time, oldest first. Sessions outlast every program. */
function outcomesOf({ entries }: Model, user: string, now: number): StoredOutcome[] {
  return entries.flatMap(({ at, outcome }) => {
    const isLive = outcome?.['user'] === user && (outcome['id'] === undefined || at + ID_MS > now);
    return isLive ? [outcome as unknown as StoredOutcome] : [];
  });
}

export function sessionOf(model: Model, user: string, client: string): { sequence: number; confirmed: number } {
  const own = outcomesOf(model, user, 0).filter((one) => one.client === client);
  return { sequence: own.at(-1)?.sequence ?? 0, confirmed: Math.max(0, ...own.map((one) => one.confirmed!)) };
}

export function storedFor(model: Model, { user, id, client, sequence }: Identity, now: number) {
  return outcomesOf(model, user, now).find(
    (one) => one.id === id && one.client === client && one.sequence === sequence,
  );
}

/** The rows of a user at a time, if a command has confirmed outcomes first. */
function rowCount(model: Model, { user, client, confirmed = 0 }: Identity, now: number): number {
  const all = outcomesOf(model, user, now);
  const sessions = new Set(all.flatMap((one) => one.client ?? []));
  const isKept = (one: StoredOutcome): boolean =>
    one.client === undefined ||
    ((one.code ?? one.note) !== undefined &&
      one.sequence! > Math.max(sessionOf(model, user, one.client).confirmed, one.client === client ? confirmed : 0));
  return sessions.size + all.filter(isKept).length;
}

/** Whether a new command runs under a limit for each user. Undefined where the sizes of rows decide. */
export function hasRoom(model: Model, command: Identity, now: number, limit: number): boolean | undefined {
  const stored = rowCount(model, { user: command.user }, model.last.at);
  if (stored * ROW_BYTES.most < limit) return true;
  const freesNothing = rowCount(model, command, now) === stored;
  return freesNothing && stored * ROW_BYTES.least >= limit ? false : undefined;
}
