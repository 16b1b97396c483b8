import type { Row } from '../../codecs/definitions/index-definition.js';
import { recordPortion, upgradedRows } from '../../log/system-catalog/upgrade-progress.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { MemoirError } from '../../platform/errors.js';
import { isThenable } from '../../platform/async/promises.js';
import { checkStep } from '../../txn/body-result.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { NO_OPTIONS, type AnyBody, type AnyTransactOptions } from '../../txn/transaction-runner.js';
import { checkStoredReferences } from '../../constraints/references/check-stored-references.js';
import { checkFinalRows } from '../schema-changes/check-rows.js';
import type { OldView } from './old-state.js';
import { afterEarlierUpgrades } from './upgraded-state.js';
import { recordUpgrade, type UpgradeParts } from './upgrades-feature.js';
import type { UpgradeDefinition } from './upgrade.js';

/** Arguments of `transact`. */
export interface UpgradeStep {
  readonly body: AnyBody;
  readonly options: AnyTransactOptions;
}

export interface UpgradeStart {
  /** The offset of the state that the upgrades read. */
  readonly base: number;
  /** The head at which the first transaction must find the store. */
  readonly head: number;
  /** True to continue after the portions that are in the log, false to repeat them. */
  readonly isResumed: boolean;
}

/** The rows for one transaction of an upgrade. `state` is the total number of rows processed afterwards, or `done`. */
interface Portion {
  readonly rows: readonly Row[];
  readonly state: number | 'done';
}

/** Runs pending upgrades of a store, one after the other. */
export class UpgradeRun {
  readonly #parts: UpgradeParts;
  readonly #start: UpgradeStart;
  readonly #upgrades: ReadonlyMap<UpgradeDefinition, OldView>;
  #current: UpgradeDefinition | undefined;
  /** The head at which the next transaction must find the store. */
  #head = 0;

  /** @param upgrades with the old state of each, in their order */
  constructor(parts: UpgradeParts, start: UpgradeStart, upgrades: ReadonlyMap<UpgradeDefinition, OldView>) {
    this.#parts = parts;
    this.#start = start;
    this.#upgrades = upgrades;
  }

  /** All transactions. Each must be committed before the next one is taken. */
  *steps(): Generator<UpgradeStep> {
    this.#head = this.#start.head;
    let left = this.#upgrades.size;
    for (const [upgrade, old] of this.#withOldStates()) {
      this.#current = upgrade;
      left--;
      for (const portion of this.#portions(upgrade, old)) {
        const isLast = left === 0 && portion.state === 'done';
        const body = this.#bodyOf(upgrade, old, portion, isLast);
        yield { body, options: { expect: this.#head++, meta: { upgrade: upgrade.name } } };
      }
    }
  }

  /**
   * Runs all transactions in a dry run. If there are several, one that fails would otherwise leave the data half
   * upgraded, and the older release could not go on.
   */
  rehearse(): void {
    const thrown: unknown[] = [];
    // Violations that an upgrade has handled.
    let handled = 0;
    const { violations } = this.#parts.transactions.dryRun((tx) => {
      const open = PublicTransaction.openOf(tx);
      try {
        for (const { body } of this.steps()) {
          const result = body(tx);
          if (isThenable(result)) return result;
          open.beginNextBody();
        }
      } catch (error) {
        thrown.push(error);
        throw error;
      }
      handled = open.violations.length;
      return undefined;
    }, NO_OPTIONS) as { readonly violations: readonly MemoirError[] };
    if (thrown.length > 0) throw thrown[0];
    if (violations.length > handled) throw violations[handled]!;
  }

  /** True if another process has written to the log since the start, so that the old state is out of date. */
  isOvertaken(error: unknown): boolean {
    return error instanceof MemoirError && error.code === 'Conflict' && this.#parts.committer.head >= this.#head;
  }

  /** Says what to do about a transaction that is too large. */
  explain(error: unknown): unknown {
    if (!(error instanceof MemoirError) || error.code !== 'BatchTooLarge' || error.reason !== undefined) return error;
    const { name, portions } = this.#current!;
    const { limit, actual } = error;
    const advice = portions === undefined ? 'give it `portions`' : 'lower `portions.rows`';
    return new MemoirError(error.code, `the upgrade ${name} changes too much in one transaction: ${advice}`, {
      cause: error,
      ...(limit !== undefined && { limit }),
      ...(actual !== undefined && { actual }),
    });
  }

  /** Pairs each upgrade with its `old` view, which includes the results of earlier releases' upgrades only. */
  *#withOldStates(): Generator<readonly [UpgradeDefinition, OldView]> {
    const { releaseOrder } = this.#parts.settings;
    const byRelease = new Map<number | undefined, (readonly [UpgradeDefinition, OldView])[]>();
    for (const entry of this.#upgrades)
      byRelease.getOrInsertComputed(releaseOrder?.releaseOf(entry[0].name), () => []).push(entry);
    for (const entries of byRelease.values())
      yield* entries.map(([upgrade, old]) => [upgrade, afterEarlierUpgrades(old, upgrade, this.#parts)] as const);
  }

  *#portions({ name, portions }: UpgradeDefinition, { view }: OldView): Generator<Portion> {
    if (portions === undefined) return yield { rows: [], state: 'done' };
    const table = view.reader(portions.of);
    const rows = table.scan()[Symbol.iterator]();
    let done = this.#start.isResumed ? upgradedRows(this.#parts.allMetadata.at(-1)!.sequences, name) : 0;
    for (let i = 0; i < done; i++) rows.next();
    do {
      const portion: Row[] = [];
      while (portion.length < portions.rows && done + portion.length < table.size)
        portion.push(cloneData(rows.next().value));
      done += portion.length;
      yield { rows: portion, state: done < table.size ? done : 'done' };
    } while (done < table.size);
  }

  #bodyOf(upgrade: UpgradeDefinition, old: OldView, { rows, state }: Portion, isLast: boolean): AnyBody {
    const { name, run, portions } = upgrade;
    const { engine, log, settings } = this.#parts;
    const hasWork = portions === undefined || rows.length > 0;
    return (tx) => {
      const result = hasWork ? run(old.facade, tx, rows) : undefined;
      // Return the promise, so that the synchronous transaction refuses it.
      if (isThenable(result)) return result;
      checkStep(tx, `the upgrade ${name}`, result);
      const open = PublicTransaction.openOf(tx);
      recordPortion(open, name, state, isLast ? 0 : this.#start.base);
      if (state === 'done') recordUpgrade(open, upgrade, settings.releases!);
      if (!isLast) return undefined;
      // Rows that break a reference would prevent the store from opening, so they must not be committed.
      for (const _ of checkStoredReferences(engine.tables, settings.references, () => {}));
      // Checked only now, since an upgrade may fill a field in which a step has left a placeholder.
      for (const _ of checkFinalRows(engine, settings, log.lastAt));
      return undefined;
    };
  }
}
