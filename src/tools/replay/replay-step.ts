import type { Tables } from '../../codecs/definitions/table-types.js';
import { commandOfFiring } from '../../commands/timers/fire-timer.js';
import type { AnyBatch } from '../../log/batch.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import { refusePromise } from '../../platform/async/promises.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import type { ReplaySettings } from './replay-settings.js';
import type { ReplayDifference, ReplayOverwrite } from './replay-types.js';
import { Comparison, sameOutcome } from './report/comparison.js';
import { findOverwrites } from './report/overwrites.js';
import { Warnings } from './report/warnings.js';
import { BatchReplayer, COMMITTED, copiedMeta, type Replayed } from './running/batch-replayer.js';
import { MissingStreams, OldStreams } from './running/old-streams.js';
import { programChanges, programTableChanges, ranWithoutExpiry } from './running/program-changes.js';
import type { ReplayTarget } from './running/replay-target.js';
import { batchToMerge } from './running/undos.js';
import type { Obstacle, Rerun } from './sources/command-source.js';

/** The result of replaying one batch of the store. */
export interface Repeated {
  /** The batch's command, or the reason why it could not run. Undefined if the batch has no command. */
  readonly command: Rerun | Obstacle | undefined;
  /** Undefined if the batch is part of an upgrade that the fork has run by itself. */
  readonly replayed: Replayed | undefined;
  readonly difference: ReplayDifference<Tables> | undefined;
}

/** Repeats the next batch of the store in a fork, compares the two, and notes the warnings. */
export class ReplayStep {
  readonly comparison: Comparison;
  readonly warnings: Warnings;
  readonly #settings: ReplaySettings;
  readonly #target: ReplayTarget;
  readonly #streams: OldStreams;
  readonly #replayer: BatchReplayer;

  constructor(target: ReplayTarget, settings: ReplaySettings) {
    const { resolve, signal, ignore, idGap = 0 } = settings;
    this.#target = target;
    // The comparison skips ignored fields, so assume that any batch may differ.
    if (ignore.length > 0) target.noteDifference(target.link.base + 1);
    target.numbers.gap = idGap;
    this.#settings = settings;
    this.#streams = new OldStreams(target.parts, signal);
    this.#replayer = new BatchReplayer(target, this.#streams, resolve as never, settings.commands);
    this.comparison = new Comparison(ignore);
    this.warnings = new Warnings(target);
  }

  /** Yields only before committing, so a synchronous caller can abandon the steps and retry the batch later. */
  *repeat(original: AnyBatch): Steps<Repeated & { readonly overwrites: readonly ReplayOverwrite[] }> {
    const repeated = yield* this.#repeat(original);
    const { command, replayed } = repeated;
    const name = command === undefined || 'reason' in command ? undefined : command.name;
    const overwrites = replayed ? findOverwrites(this.#target, this.comparison, original, replayed.batch, name) : [];
    if (replayed !== undefined) this.warnings.checkResult(original, replayed.batch, overwrites);
    return { ...repeated, overwrites };
  }

  close(): void {
    this.#streams.release();
  }

  *#repeat(original: AnyBatch): Steps<Repeated> {
    const found = yield* settled(this.#settings.source.commandOf(original));
    this.warnings.checkBatch(original);
    const fired = commandOfFiring(original);
    if (fired !== undefined) return yield* this.#merge(original, { name: fired, reason: 'timer' });
    if (found === undefined || 'reason' in found) return yield* this.#merge(original, found);
    if (this.#isExcluded(original)) return yield* this.#merge(original, { name: found.name, reason: 'excluded' });
    let result = this.#replayer.run(original, found);
    while (result instanceof MissingStreams) {
      yield this.#streams.load(result);
      result = this.#replayer.run(original, found);
    }
    this.#streams.trim();
    if ('reason' in result) return yield* this.#merge(original, result);
    this.warnings.checkRerun(original, found, result);
    return { command: found, replayed: result, difference: this.#noteDifference(original, result, found) };
  }

  *#merge(original: AnyBatch, command: Obstacle | undefined): Steps<Repeated> {
    const batch = yield* batchToMerge(this.#target, original);
    if (batch === undefined) {
      const problem = 'has undone the original changes, and not those of the replay';
      this.warnings.add('undo', original, `${problem}: check its rows and events`);
    }
    if (command !== undefined) this.warnings.checkSkipped(original, command);
    const replayed = this.#replayer.merge(this.#forCaller(batch ?? original));
    return { command, replayed, difference: replayed && this.#noteDifference(original, replayed) };
  }

  #noteDifference(original: AnyBatch, replayed: Replayed, rerun?: Rerun): ReplayDifference<Tables> | undefined {
    const difference = this.#compare(original, replayed, rerun);
    if (difference === undefined) return undefined;
    this.#target.noteDifference(original.offset);
    this.warnings.checkDifference(original, difference);
    return difference;
  }

  #isExcluded(batch: AnyBatch): boolean {
    const isExcluded = this.#settings.exclude?.(this.#forCaller(batch) as never) ?? false;
    refusePromise('exclude', isExcluded);
    return isExcluded;
  }

  /** Protects a batch before a callback gets it, so that the callback cannot modify the log. */
  #forCaller(batch: AnyBatch): AnyBatch {
    return batchForCaller(batch, this.#target.parts.settings);
  }

  #compare(original: AnyBatch, replayed: Replayed, rerun?: Rerun): ReplayDifference<Tables> | undefined {
    const { parts } = this.#target;
    const { batch, outcome } = replayed;
    const expected = rerun?.outcome ?? COMMITTED;
    const changesOf = ranWithoutExpiry(original) ? programTableChanges : programChanges;
    const changes = this.comparison.differentChanges(changesOf(parts, original), changesOf(parts, batch));
    const conflicts = replayed.conflicts?.filter((one) => !this.comparison.ignoresConflict(one)) ?? [];
    const hasSameOutcome = sameOutcome(expected, outcome, rerun?.hasAnswer ?? false);
    const hasSameEvents = this.comparison.sameEvents(original.events, batch.events);
    if (hasSameOutcome && hasSameEvents && changes.length === 0 && conflicts.length === 0) return undefined;
    return {
      offset: original.offset,
      at: original.at,
      meta: copiedMeta(original),
      command: rerun?.describe(),
      outcome: hasSameOutcome ? undefined : { original: expected, replayed: outcome },
      changes,
      events: hasSameEvents ? undefined : { original: original.events, replayed: batch.events },
      conflicts,
    } as ReplayDifference<Tables>;
  }
}
