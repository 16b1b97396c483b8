// An operator can reject an entry that halts the nodes. All members must agree, so each node stops before the entry
// and reads ahead in the log for the leader's verdict. The first verdict counts.
// See docs/design/clusters.md#entries-that-halt-a-node.

import { MemoirError, show } from '../../../core/facade.js';
import type { Entry } from '../../types.js';
import { controlIn, decodeEnvelope } from '../envelope.js';
import { REPLACE, type NodeState } from '../state/node-state.js';

const VARIABLE = 'MEMOIR_REJECT_ENTRIES';

/** The terms of the entries to reject, by index. */
export type RejectedEntries = ReadonlyMap<number, number>;

/** @throws `DefinitionInvalid` */
export function parseRejectedEntries(option: unknown): RejectedEntries {
  const { process } = globalThis as { process?: { env?: Readonly<Record<string, string | undefined>> } };
  const given = option ?? process?.env?.[VARIABLE] ?? '';
  if (typeof given === 'string' && /^\s*(?:\d+:\d+\s*(?:,\s*|$))*$/.test(given))
    return new Map(Array.from(given.matchAll(/(\d+):(\d+)/g), ([, index, term]) => [Number(index), Number(term)]));
  const path = option === undefined ? VARIABLE : 'rejectEntries';
  const message = `${path} must list index:term, such as '812:3' or '812:3,815:3', got ${show(given)}`;
  throw new MemoirError('DefinitionInvalid', message, { path });
}

export class Rejections {
  readonly #entries: RejectedEntries;
  readonly #state: NodeState;
  /** For each entry with a verdict, the members that have applied the entry. */
  readonly #verdicts = new Map<number, readonly string[]>();
  #queuedSnapshots = 0;

  constructor(entries: RejectedEntries, state: NodeState) {
    this.#entries = entries;
    this.#state = state;
  }

  /** Whether `rejectEntries` lists an entry, or a verdict in the log has already rejected it. */
  has({ index, term }: Omit<Entry, 'data'>): boolean {
    return this.#entries.get(index) === term || this.#verdicts.get(index)?.length === 0;
  }

  /** Scans entries for verdicts. Call it when they are delivered. */
  readAhead(entries: readonly Entry[]): void {
    for (const { data } of entries) {
      const envelope = decodeEnvelope(data);
      // Without `rejectEntries`, only verdicts need parsing, and those always have release 0.
      if (envelope?.release !== 0 && this.#entries.size === 0) continue;
      const control = controlIn(envelope);
      if (control?.kind === 'verdict') this.#decide(control.index, control.appliedBy);
      if (control?.kind !== 'check') continue;
      const checked = control.steps.reduce((sum, step) => sum + step, 0);
      for (const index of this.#entries.keys()) if (index <= checked) this.#decide(index, ['a leader']);
    }
  }

  /** Call when a snapshot is delivered. It ends the wait for a verdict, since it supersedes the entry. */
  onSnapshotQueued(): void {
    this.#queuedSnapshots++;
    this.#state.changed.notify();
  }

  onSnapshotReached(): void {
    this.#queuedSnapshots--;
  }

  #decide(index: number, appliedBy: readonly string[]): void {
    if (this.#verdicts.has(index)) return;
    this.#verdicts.set(index, appliedBy);
    this.#state.changed.notify();
  }

  /** Resolves when the members have agreed to reject an entry. @throws (rejects) `EntryInvalid` if they cannot */
  async whenAgreed({ index }: Entry): Promise<void> {
    const state = this.#state;
    state.rejecting = index;
    await state
      .until(() => this.#verdicts.has(index) || this.#queuedSnapshots > 0, undefined)
      .finally(() => (state.rejecting = undefined));
    const appliedBy = this.#verdicts.get(index) ?? ['the leader'];
    if (appliedBy.length === 0) return;
    const problem = `entry ${index} cannot be rejected, because ${appliedBy.join(', ')} has applied it`;
    const advice = `Remove it from ${VARIABLE}. If this node halts at that entry, replace the node. ${REPLACE}`;
    throw new MemoirError('EntryInvalid', `${problem}. ${advice}`, { offset: index });
  }

  /** Tells the operator how to get past an entry that the machine cannot apply. */
  adviceFor({ index, term }: Omit<Entry, 'data'>, symptom: string): string {
    const all = Array.from(new Map(this.#entries).set(index, term), (entry) => entry.join(':'));
    return `If all members ${symptom}, you can restart them with ${VARIABLE}=${all.join()} to reject the command`;
  }
}
