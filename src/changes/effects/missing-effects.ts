// Deliveries are stored under the name of their effect. A new release that lacks it must drop them, but an older
// release can add more afterwards. Those that a newer release handles are not reported here: they wait for it.

import type { Observable } from 'rxjs';

import type { Row } from '../../codecs/definitions/index-definition.js';
import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import { withUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { SharedLogPlan } from '../../storage/blocks/shared-log.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { Listener } from '../../log/memory/feed.js';
import { platform } from '../../platform/platform.js';
import { STUCK_MS } from '../../platform/scheduling/hang-watch.js';
import type { EffectParts } from './effects-feature.js';
import type { DeliveryRow, EffectRow } from './outbox-tables.js';

/** The command line sets `runsEffects` to false: it leaves the effects of the program out. */
type EffectsPlan = { readonly runsEffects?: false | 'manual' };

/** The time between two checks on a log with several writers, in ms. */
const CHECK_MS = 60_000;

/** Warns of due deliveries of removed effects, on a log where no other process may run effects. */
export function warnOfMissingEffects(parts: EffectParts, plan: LogPlan & EffectsPlan): void {
  if (plan.runsEffects === false) return;
  for (const effect of formerEffects(parts)) {
    const { due } = backlogOf(parts, effect);
    if (due > 0) warn(parts, effect, due);
  }
}

/** Watches for missing effects on a shared log. @param roles tells whether this process writes */
export function watchMissingEffects(
  parts: EffectParts,
  log: BlockLog,
  plan: SharedLogPlan & EffectsPlan,
  roles: Observable<{ readonly role: string }>,
): void {
  if (plan.runsEffects === false) return;
  if (plan.writers === 'one') roles.subscribe(({ role }) => role === 'writer' && warnOfMissingEffects(parts, plan));
  else if (formerEffects(parts).length > 0) parts.feed.add(new MissingEffectWatch(parts, log));
}

/** The time of the oldest pending delivery of a removed effect. Infinity if there is none. */
export function oldestOrphanAt(parts: EffectParts): number {
  return Math.min(...formerEffects(parts).map((effect) => backlogOf(parts, effect).oldest ?? Infinity));
}

/** Warns of old deliveries that no process runs. With several writers, another process may still define the effect. */
class MissingEffectWatch implements Listener {
  readonly #parts: EffectParts;
  readonly #log: BlockLog;
  /** For each effect, its runner and the runner's heartbeat at the last check. */
  readonly #signs = new Map<string, string>();
  #cancel = (): void => {};

  constructor(parts: EffectParts, log: BlockLog) {
    this.#parts = parts;
    this.#log = log;
    void this.#check();
  }

  end(): void {
    this.#cancel();
  }

  async #check(): Promise<void> {
    const parts = this.#parts;
    this.#cancel = platform.after(CHECK_MS, this, (watch) => void watch.#check());
    try {
      for (const effect of formerEffects(parts)) {
        const { due, oldest = Infinity } = backlogOf(parts, effect);
        if (parts.settings.clock() - oldest >= STUCK_MS && !(await this.#isRun(effect))) warn(parts, effect, due);
      }
    } catch {
      // The log reports its own failures.
    }
  }

  async #isRun(effect: string): Promise<boolean> {
    const runner = runnerOf(this.#parts, effect);
    if (runner === undefined) return false;
    const before = this.#signs.get(effect);
    const sign = `${runner} ${await this.#log.readHeartbeat(runner)}`;
    this.#signs.set(effect, sign);
    return sign !== before;
  }
}

/** The effects that only older releases have. */
function formerEffects({ settings: { releases, outbox } }: EffectParts): readonly string[] {
  if (releases === undefined) return [];
  const all = releases.of().history.releases.flatMap(({ handlers = [] }) => handlers.map(([effect]) => effect));
  return [...new Set(all)].filter((effect) => outbox?.defines(effect) !== true && !releases.newerEffects().has(effect));
}

function backlogOf(parts: EffectParts, effect: string): { readonly due: number; readonly oldest?: number | undefined } {
  if (parts.outbox !== undefined) return parts.outbox.stats().find(({ name }) => name === effect) ?? { due: 0 };
  const rows = keptRows(parts, DELIVERIES_TABLE) as readonly DeliveryRow[];
  const due = rows.filter((row) => row.effect === effect && row.parked === undefined);
  return { due: due.length, oldest: due.reduce((oldest, { at }) => Math.min(oldest, at), Infinity) };
}

function runnerOf(parts: EffectParts, effect: string): string | undefined {
  if (parts.outbox !== undefined) return parts.outbox.rowOf(effect)?.runner;
  return (keptRows(parts, EFFECTS_TABLE) as readonly EffectRow[]).find(({ name }) => name === effect)?.runner;
}

/** Reads outbox rows in a release without effects, which preserves them like those of any undefined table. */
function keptRows({ metadata }: EffectParts, table: string): readonly Row[] {
  return (metadata.capture().unknown.rowsOf(table) ?? []).map((row) => withUnknownFields(row));
}

function warn({ settings, outbox }: EffectParts, effect: string, due: number): void {
  const message = (): string =>
    `the effect ${effect} has ${due === 1 ? 'a delivery' : `${due} deliveries`} due, but this release does not ` +
    'define it, and no other process runs it. Keep an effect with this name until all are delivered' +
    (outbox === undefined ? '' : ', or discard them with store.effects.skip');
  settings.warn('EffectMissing', { effect }, message);
}
