import type { Tables } from '../../../codecs/definitions/table-types.js';
import { cloneData } from '../../../codecs/values/plain-data.js';
import type { AnyChange, Change } from '../../../log/batch.js';
import { skippedField } from '../../../log/history/skipped.js';
import type {
  CommandCounts,
  MergedCommand,
  ReplayCounts,
  ReplayDifference,
  ReplayOverwrite,
  ReplayReport,
} from '../replay-types.js';
import type { Obstacle, Rerun } from '../sources/command-source.js';
import { SkippedCommands } from './skipped-commands.js';

/** Counts the findings of a replay, and keeps the first `listMax` of each kind. */
export class Tally {
  readonly #listMax: number;
  readonly #counts = { replayed: 0, different: 0, merged: 0, unsupported: 0, differentBatches: 0 };
  readonly #commands = new Map<string, Record<keyof CommandCounts, number>>();
  readonly #differences: ReplayDifference<Tables>[] = [];
  readonly #merged: MergedCommand[] = [];
  /** Unsupported commands fail the replay, so they have their own list, where harmless ones cannot displace them. */
  readonly #unsupported: MergedCommand[] = [];
  readonly #overwrites: ReplayOverwrite[] = [];
  #overwriteCount = 0;
  readonly #skipped: SkippedCommands;
  /** True if a handler read a user field that was not recorded. The verdict then cannot be `same`. */
  #lacksUserField = false;

  constructor(listMax: number, commands: readonly string[]) {
    this.#listMax = listMax;
    this.#skipped = new SkippedCommands(commands);
  }

  get counts(): ReplayCounts {
    return { ...this.#counts };
  }

  addCommand(offset: number, command: Rerun | Obstacle): void {
    this.#skipped.add(offset, command);
    if (!('reason' in command)) return this.#count(command.name, 'replayed');
    const isUnsupported = ['removed', 'version', 'input'].includes(command.reason);
    this.#count(command.name, 'merged');
    if (isUnsupported) this.#counts.unsupported++;
    this.#lacksUserField ||= command.reason === 'user';
    this.#keep(isUnsupported ? this.#unsupported : this.#merged, { offset, ...command });
  }

  addDifference(difference: ReplayDifference<Tables>): void {
    if (difference.command === undefined) this.#counts.differentBatches++;
    else this.#count(difference.command.name, 'different');
    this.#keep(this.#differences, difference);
  }

  addOverwrites(overwrites: readonly ReplayOverwrite[]): void {
    this.#overwriteCount += overwrites.length;
    for (const one of overwrites) this.#keep(this.#overwrites, one);
  }

  /** @param rows the difference of the final states */
  report(from: number, to: number, rows: readonly AnyChange[]): Omit<ReplayReport<Tables>, 'warnings'> {
    const { replayed, different, unsupported, differentBatches } = this.#counts;
    const isDifferent = different + unsupported + differentBatches + rows.length > 0;
    const otherwise = replayed === 0 || this.#lacksUserField ? 'untested' : 'same';
    const overwrites = this.#overwriteCount;
    return {
      verdict: isDifferent ? 'different' : otherwise,
      from,
      to,
      counts: { ...this.#counts, rows: rows.length, ...(overwrites > 0 && { overwrites }) },
      commands: Object.fromEntries(this.#commands),
      differences: this.#differences,
      merged: [...this.#unsupported, ...this.#merged].slice(0, this.#listMax).sort((a, b) => a.offset - b.offset),
      rows: cloneData(rows.slice(0, this.#listMax)) as readonly Change<Tables>[],
      ...(overwrites > 0 && { overwrites: this.#overwrites }),
      ...skippedField(this.#skipped.list()),
    };
  }

  #count(name: string, kind: keyof CommandCounts): void {
    this.#counts[kind]++;
    this.#commands.getOrInsertComputed(name, () => ({ replayed: 0, different: 0, merged: 0 }))[kind]++;
  }

  #keep<A>(list: A[], item: A): void {
    if (list.length < this.#listMax) list.push(cloneData(item));
  }
}
