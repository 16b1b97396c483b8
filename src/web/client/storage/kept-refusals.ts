// The refusals that `keepRefused` keeps, in the object store `state`. Any tab that learns of a refusal writes it, if
// its key is free. A dismissal replaces it by a marker, so that a tab which learns of it later does not write it again.

import { answerTo, keysBetween, type ObjectStore } from '../../../core/facade.js';
import { idOfCommand } from '../queue/command-queue.js';
import type { StoredCommand } from './stored-content.js';

type Marker = { readonly id: string; readonly dismissedAt: number };

const PREFIX = 'refused:';

/** How long a marker stays at least, in ms. */
const MARKER_MS = 30 * 86_400_000;

/** Reads nothing, so it does not need its page to go on running. */
export function markAsDismissed(state: ObjectStore<unknown>, id: string): void {
  state.put({ id, dismissedAt: Date.now() } satisfies Marker, PREFIX + id);
}

/** Writes the new refusals among some commands. Returns all kept ones, oldest first, and the ids of the dismissed. */
export async function keepRefusals(state: ObjectStore<unknown>, commands: readonly StoredCommand[]) {
  const entries = (await answerTo(state.getAll(keysBetween(PREFIX, `${PREFIX}\uffff`)))) as (StoredCommand | Marker)[];
  const markers = entries.filter((one) => 'id' in one);
  const kept = entries.filter((one) => 'name' in one);
  const dismissed = markers.map(({ id }) => id);
  const taken = new Set([...dismissed, ...kept.map(idOfCommand)]);
  const byId = new Map(commands.map((one) => [idOfCommand(one), one]));
  for (const [id, command] of byId) {
    if (command.refusal === undefined || taken.has(id)) continue;
    state.put({ ...command, isKept: true }, PREFIX + id);
    kept.push(command);
  }
  for (const { id, dismissedAt } of markers)
    if (!byId.has(id) && Date.now() - dismissedAt > MARKER_MS) state.delete(PREFIX + id);
  return { kept: kept.sort((a, b) => a.at - b.at || a.sequence - b.sequence), dismissed };
}
