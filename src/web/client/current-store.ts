// A client without the option `store` follows its user to whichever store the server chooses. Its commands do not.
//
// Invariants:
// - A command belongs to the store that the server had named last when it was made. If the tab knew none, it belongs to
//   the first one that it learns of. That never changes.
// - A command is sent with its origin, so that the server refuses it in any other store. So it waits for no state.
// - A command of another store is neither shown nor sent, and holds up no other. It stays in the queue.
// - The user may have changed stores since the storage was written. So a page shows the stored rows of a named store
//   only if the server names the same one, or does not answer.

import { equalPlain, type Warn } from '../../core/facade.js';
import type { ClientReplica } from './local/replica.js';
import { changesStore, type ServerState } from './local/server-state.js';
import type { CommandQueue, Origin, QueuedCommand } from './queue/command-queue.js';
import { isForeign, originOf, whyHeld } from './queue/origin.js';

/** How long stored rows wait for the server to name the store, in ms. */
const HIDING_MS = 2000;

export interface CurrentStoreParts {
  readonly queue: CommandQueue;
  readonly replica: Pick<ClientReplica, 'state'>;
  readonly warn: Warn;
  /** Called after queued commands were assigned to a store. */
  readonly onAssigned: () => void;
  /** Called when commands can be sent that could not before, or the stored rows can be shown. */
  readonly onChange: () => void;
  /** Called when the server has shown that the user has left the store of the open stream. */
  readonly onLeft: () => void;
}

export class CurrentStore {
  readonly #parts: CurrentStoreParts;
  /** True with the option `store`, which names the store in every request. */
  readonly #isFixed: boolean;
  /** The store that the server has named last, or else the one in the client's storage. */
  #known: Origin | undefined;
  /** The origin of the last state from the server. */
  #last: Origin | undefined;
  /** The store names and lineages for which the server has refused commands since it last named the user's store. */
  readonly #refused = new Set<string | undefined>();
  #hidingTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(parts: CurrentStoreParts, isFixed: boolean) {
    this.#parts = parts;
    this.#isFixed = isFixed;
  }

  /** True while the client's rows may be those of a store that the user has left. */
  get hidesRows(): boolean {
    return this.#hidingTimer !== undefined || changesStore(this.#known, this.#parts.replica.state);
  }

  /** The origin that a new command gets. */
  get origin(): Origin | undefined {
    return this.#hidingTimer === undefined ? this.#known : undefined;
  }

  /** The unanswered commands that may be sent now. */
  get sendable(): readonly QueuedCommand[] {
    if (this.#hidingTimer !== undefined) return [];
    return this.#parts.queue.unanswered.filter(({ madeIn }) => !this.#isHeld(madeIn));
  }

  /** The store name or lineage to send with a command. Empty if the option `store` already names it. */
  targetOf({ madeIn }: QueuedCommand): Origin {
    return this.#isFixed ? {} : (madeIn ?? this.origin ?? {});
  }

  /** Call with the state loaded from IndexedDB, even if its rows do not match the client's tables. */
  restore(stored: ServerState): void {
    const origin = originOf(stored);
    // Memoir 0.4 has stored its commands without an origin.
    if (stored.store === undefined) this.#assign(origin, (command) => this.#parts.queue.inherited.has(command));
    else if (this.#known === undefined) this.#hidingTimer = setTimeout(() => this.noteFailure(), HIDING_MS);
    this.#known ??= origin;
  }

  /** Call for each response that names its store. @param hasState true if the response also carries a sync state */
  noteAnswer(store: string, hasState: boolean): void {
    const { state } = this.#parts.replica;
    if (hasState && state !== undefined) return;
    const isNews = store !== this.#known?.store;
    this.#learn({ store });
    if (isNews && state !== undefined) this.#parts.onLeft();
    this.#parts.onChange();
  }

  /** Call after each state from the server. */
  noteState(): void {
    const { queue, replica, warn, onChange } = this.#parts;
    const state = replica.state!;
    const origin = originOf(state);
    const isSame = equalPlain(origin, this.#last) && equalPlain(origin, this.#known);
    if (isSame && this.#refused.size === 0) return;
    this.#learn((this.#last = origin));
    onChange();
    const held = queue.unanswered.find(({ madeIn }) => isForeign(madeIn, state));
    if (held !== undefined) warn('CommandsHeld', {}, () => heldMessage(held, state.store!));
  }

  /** Call when syncing fails or times out. The client then continues with the last known store. */
  noteFailure(): void {
    const wasHiding = this.#hidingTimer !== undefined;
    this.#settle();
    if (wasHiding) this.#parts.onChange();
  }

  /**
   * Call when the server refuses commands because the user has switched stores. Returns false if the target is empty,
   * as with the option `store`: the client then cannot switch.
   */
  noteRefusal({ store, lineage }: Origin): boolean {
    if ((store ?? lineage) === undefined) return false;
    this.#refused.add(store ?? lineage);
    this.#parts.onLeft();
    return true;
  }

  stopHiding(): void {
    clearTimeout(this.#hidingTimer);
    this.#hidingTimer = undefined;
  }

  #isHeld(madeIn: Origin | undefined): boolean {
    if (this.#refused.has(madeIn?.store ?? madeIn?.lineage)) return true;
    return madeIn?.store === undefined
      ? isForeign(madeIn, this.#parts.replica.state)
      : changesStore(madeIn, this.#known);
  }

  #learn(origin: Origin): void {
    this.#known = origin;
    this.#refused.clear();
    this.#settle();
  }

  /** Stops hiding the stored rows, and assigns the current store to own and inherited commands that have none. */
  #settle(): void {
    const { queue } = this.#parts;
    this.stopHiding();
    this.#assign(this.origin, (command) => queue.isOwn(command) || queue.inherited.has(command));
  }

  #assign(origin: Origin | undefined, isIncluded: (command: QueuedCommand) => boolean): void {
    const commands = this.#parts.queue.all.filter((command) => command.madeIn === undefined && isIncluded(command));
    if (origin === undefined || commands.length === 0) return;
    for (const command of commands) command.madeIn = origin;
    this.#parts.onAssigned();
  }
}

function heldMessage({ name, madeIn }: QueuedCommand, store: string): string {
  return (
    `the command ${name} is not sent to the store ${store}: ${whyHeld(madeIn!)}. ` +
    'Let the user change stores only while status.waiting is empty, and call reconnect after the change'
  );
}
