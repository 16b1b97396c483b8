// A command that ends the process, or hangs until it is killed, does so again when the next start replays it. So a
// starting node keeps a note of the command that it is running. A running node writes nothing.
// See docs/design/clusters.md#entries-that-halt-a-node.
//
// The note is `first-last`: the process ended within these entries. If the process before it ended in the same entry,
// the term and the command's name follow. Only that is reported, because a single kill can hit any command.

import { MemoirError, show } from '../../../core/facade.js';
import { decodeCommand } from '../../command-encoding.js';
import type { Entry } from '../../types.js';
import type { CrashNote } from '../consensus.js';
import type { NodeState } from '../state/node-state.js';
import type { Rejections } from './rejections.js';

const NOTE = /^(\d+)-(\d+)(?: (\d+) (.+))?$/;

export class CrashTracker {
  /** Undefined once the node has caught up, or has closed. */
  #note: CrashNote | undefined;
  /** The entries within which the previous process ended. */
  readonly #suspects: { readonly first: number; readonly last: number };

  /** Reports a repeated crash at once, so that an asynchronous logger can write before the command runs again. */
  constructor(note: CrashNote | undefined, state: NodeState, rejections: Rejections) {
    this.#note = note;
    const [, first = 0, last = 0, term, command] = NOTE.exec(note?.read() ?? '') ?? [];
    this.#suspects = { first: Number(first), last: Number(last) };
    const entry = { index: Number(first), term: Number(term) };
    if (command !== undefined && !rejections.has(entry)) {
      const fact = `the process has ended twice in a row before entry ${entry.index} (command ${command}) was finished`;
      const message = `${fact}. It now runs again. ${rejections.adviceFor(entry, 'crash or hang there')}`;
      state.report(new MemoirError('EntryInvalid', message, { reason: 'EntryUnfinished', offset: entry.index }));
    }
    if (note !== undefined) void this.#stopAfterStart(note, state);
  }

  beforeCommand({ index, term, data }: Entry): void {
    if (this.#note === undefined) return;
    const range = `${index}-${index}`;
    const isSuspect = index >= this.#suspects.first && index <= this.#suspects.last;
    this.#note.write(isSuspect ? `${range} ${term} ${show(decodeCommand(data)?.name)}` : range);
  }

  afterCommand(): void {
    this.#note?.write('');
  }

  async #stopAfterStart(note: CrashNote, state: NodeState): Promise<void> {
    while (!state.freshness.hasStarted && !state.isClosed) await state.changed.next(undefined);
    this.#note = undefined;
    note.close();
    if (state.freshness.hasStarted) note.delete();
  }
}
