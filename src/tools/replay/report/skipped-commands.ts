import type { Skipped } from '../../../log/history/skipped.js';
import type { MergedReason } from '../replay-types.js';
import type { Obstacle, Rerun } from '../sources/command-source.js';

/** Explains why a command did not run again. Undo and redo are omitted, because they have no handler to test. */
const OBSTACLES: Readonly<Partial<Record<MergedReason, string>>> = {
  erased: 'an erasure has changed its record',
  excluded: 'it was excluded',
  history: 'it reads events that are no longer retained',
  input: 'the schema refuses its recorded input',
  omitted: 'a part of its input was left out',
  removed: 'the release does not have this command',
  timer: 'a timer has run it',
  unread: 'the server refused it, and has not recorded its input or the fields hidden from its user',
  unrecorded: 'it was not recorded',
  unstorable: 'its input could not be stored',
  user: 'it reads a field of the user that was not recorded',
  version: 'the release cannot read the version of its input',
};

const UNVALIDATED = 'it has a transform or reads the clock, so it cannot run on the recorded input';

interface Group {
  readonly reason: Skipped['reason'];
  readonly name: string;
  readonly cause: string;
  readonly from: number;
  to: number;
  count: number;
}

/** Describes why a command was not tested. Undefined for undo and redo. */
export function causeOf({ reason, field }: Obstacle): string | undefined {
  const text = OBSTACLES[reason];
  return text === undefined || field === undefined ? text : `${text} (${field})`;
}

/** Collects what a replay has not tested, by command and cause. */
export class SkippedCommands {
  readonly #groups = new Map<string, Group>();
  readonly #unseen: Set<string>;

  constructor(names: readonly string[]) {
    this.#unseen = new Set(names);
  }

  add(offset: number, command: Rerun | Obstacle): void {
    if (!('reason' in command)) {
      this.#unseen.delete(command.name);
      if (command.isUnvalidated === true) this.#count(offset, command.name, 'NotValidated', UNVALIDATED);
      return;
    }
    const cause = causeOf(command);
    if (cause !== undefined)
      this.#count(offset, command.name, command.reason === 'history' ? 'NotRetained' : 'NotRun', cause);
  }

  list(): readonly Skipped[] {
    const seen = Array.from(this.#groups.values(), ({ cause, count, ...group }) => {
      const what = group.reason === 'NotValidated' ? `the schema of ${group.name}` : group.name;
      return { ...group, message: `${what} in ${count} ${count === 1 ? 'batch' : 'batches'}: ${cause}` };
    });
    const unseen = [...this.#unseen].map((name) => ({
      reason: 'NoInput' as const,
      name,
      message: `${name}: the range has no input for it`,
    }));
    return [...seen, ...unseen];
  }

  #count(offset: number, name: string, reason: Skipped['reason'], cause: string): void {
    this.#unseen.delete(name);
    const create = (): Group => ({ reason, name, cause, from: offset, to: offset, count: 0 });
    const group = this.#groups.getOrInsertComputed(`${name}\n${cause}`, create);
    group.to = offset;
    group.count++;
  }
}
