import type { LogPlan, ProjectionCheck, ReleaseChange, ReleasePlan, Skipped } from 'memoir';
import { currentIn, logOfReleases, skippedField, type ListedRelease } from 'memoir/internal';

import type { Program } from '../data/definitions.js';
import { planProgram, type PlanOptions } from '../data/plan-program.js';
import { failureOf } from '../error-report.js';
import { EXIT, type ExitCode } from '../failure.js';
import { countOf } from '../output/log-facts.js';
import { PROGRESS_INTERVAL_MS } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { type Finding, Findings, findingText } from './findings.js';
import { SetReader, type StoreSet } from './store-set.js';
import { summaryOf } from './store-summary.js';

/** What `memoir plan --json` prints for a set of stores. */
export interface SetPlan extends Omit<ReleasePlan, 'problems' | 'warnings' | 'tried'> {
  readonly problems: readonly Finding[];
  readonly warnings: readonly Finding[];
  readonly tried: ReleasePlan['tried'] & { readonly stores: number };
}

/** Tries a release on one store after the other. `exitCode` is that of the first one that could not be tried. */
export async function planSet(terminal: Terminal, stores: StoreSet, program: Program, options: PlanOptions) {
  await using reader = await SetReader.open(stores);
  const planner = new SetPlanner(program, await reader.releases(), options);
  await planner.compare();
  const showProgress = await progressOf(terminal, reader);
  for await (const { name, log } of reader.stores()) {
    showProgress();
    await planner.tryOn(name, log);
  }
  return { plan: planner.result(), exitCode: planner.exitCode };
}

async function progressOf(terminal: Terminal, reader: SetReader): Promise<() => void> {
  let total = 0;
  for await (const _ of reader.names()) total++;
  let begun = 0;
  let shownAt = -Infinity;
  return () => {
    begun++;
    if (performance.now() - shownAt < PROGRESS_INTERVAL_MS) return;
    shownAt = performance.now();
    terminal.progress(`planning: store ${begun} of ${total}`);
  };
}

class SetPlanner {
  exitCode: ExitCode | undefined;
  readonly #program: Program;
  readonly #options: PlanOptions;
  readonly #listed: readonly ListedRelease[];
  /** The changes, by their description. */
  readonly #changes = new Map<string, ReleaseChange>();
  readonly #problems = new Findings();
  readonly #warnings = new Findings();
  readonly #checks = new SetChecks();
  /** Stores whose logs no longer have their first batches. */
  #shortened = 0;
  readonly #tried = { stores: 0, rows: 0, batches: 0, events: 0 };

  constructor(program: Program, listed: readonly ListedRelease[], options: PlanOptions) {
    this.#options = options;
    this.#program = program;
    this.#listed = listed;
  }

  /** Finds the changes against the current release that need no data. */
  async compare(): Promise<void> {
    if (this.#listed.length === 0) return;
    for (const change of (await this.#plan(logOfReleases(this.#listed))).changes)
      this.#changes.set(change.description, change);
  }

  /** @throws what is wrong with the definitions */
  async tryOn(name: string, log: LogPlan): Promise<void> {
    try {
      const { problems, warnings, changes, tried, skipped, projections = [] } = await this.#plan(log, this.#options);
      this.#checks.add(name, projections);
      this.#problems.add(name, problems);
      this.#warnings.add(name, warnings);
      this.#tried.stores++;
      if (skipped !== undefined) this.#shortened++;
      for (const kind of ['rows', 'batches', 'events'] as const) this.#tried[kind] += tried[kind];
      await this.#addChanges(name, log, changes);
    } catch (error) {
      const { exitCode, message } = failureOf(error);
      if (exitCode === EXIT.usage) throw error;
      this.#problems.add(name, [message]);
      this.exitCode ??= exitCode;
    }
  }

  result(): SetPlan {
    const changes = [...this.#changes.values()];
    const problems = this.#problems.all;
    const worst = (kind: 'goingBack' | 'overlapping'): ReleasePlan['goingBack'] => {
      const all = problems.length > 0 ? ['unsafe'] : changes.map((change) => change[kind]);
      return (['unsafe', 'limited'] as const).find((one) => all.includes(one)) ?? 'safe';
    };
    const verdicts = { goingBack: worst('goingBack'), overlapping: worst('overlapping') };
    const message = `the batches that the logs of ${countOf(this.#shortened, 'store')} no longer have`;
    const skipped: Skipped[] = this.#shortened === 0 ? [] : [{ reason: 'NotRetained', message }];
    const warnings = this.#warnings.all;
    const checks = this.#options.checkProjections === true && { projections: this.#checks.all };
    return { problems, warnings, changes, ...verdicts, tried: this.#tried, ...skippedField(skipped), ...checks };
  }

  /** A store that is behind also has the changes of the releases that it has missed, which are deployed already. */
  async #addChanges(name: string, log: LogPlan, changes: readonly ReleaseChange[]): Promise<void> {
    const unknown = changes.filter(({ description }) => !this.#changes.has(description));
    if (unknown.length === 0) return;
    const isCurrent = this.#listed.length === 0 || (await summaryOf(name, log, this.#listed)).state === 'current';
    for (const change of unknown)
      if (isCurrent || this.#isNewUpgrade(change)) this.#changes.set(change.description, change);
  }

  /** True if a change runs an upgrade that the current release lacks. */
  #isNewUpgrade({ description }: ReleaseChange): boolean {
    const [, upgrade] = /^runs the upgrade (.*)/s.exec(description) ?? [];
    return upgrade !== undefined && !currentIn(this.#listed)!.upgrades.includes(upgrade);
  }

  #plan(ofStore: LogPlan, options: PlanOptions = {}): Promise<ReleasePlan> {
    const log = { ...ofStore, listedReleases: this.#listed };
    return planProgram(this.#program, log, options);
  }
}

/** Combines the checks of many stores. A projection gets one entry for each result that it has in some store. */
class SetChecks {
  readonly #entries = new Map<string, Omit<ProjectionCheck, 'details'> & { readonly findings: Findings }>();

  get all(): readonly ProjectionCheck[] {
    const entries = [...this.#entries.values()];
    const differs = (name: string) => entries.some((one) => one.name === name && one.result === 'different');
    // A projection is equal only if it differs in no store.
    return entries
      .filter(({ name, result }) => result !== 'equal' || !differs(name))
      .map(({ findings, ...entry }) => ({ ...entry, details: findings.all.map(findingText) }));
  }

  add(store: string, checks: readonly ProjectionCheck[]): void {
    for (const { details, ...check } of checks) {
      const key = `${check.isInconclusive ? 'inconclusive' : check.result} ${check.name}`;
      const entry = this.#entries.get(key) ?? { ...check, findings: new Findings() };
      entry.findings.add(store, details.slice(0, 1));
      this.#entries.set(key, entry);
    }
  }
}
