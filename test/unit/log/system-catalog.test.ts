// The names and values in this file are stored data. If one has to change, existing logs no longer open correctly.
import { describe, expect, it } from 'vitest';

import { activeReleaseIn, releaseSequences } from '../../../src/log/upgrade/active-release.js';
import { attemptMarks, setAttemptMark } from '../../../src/log/system-catalog/attempts.js';
import { deletionSequences } from '../../../src/log/system-catalog/deleted-history.js';
import { environmentIn, sequencesToName } from '../../../src/log/system-catalog/environment.js';
import { correctionSequences, recordErasureOffset } from '../../../src/log/system-catalog/erasures.js';
import { fingerprintEntry, fingerprintIn } from '../../../src/log/system-catalog/fingerprints.js';
import { incompleteRanges, lossSequences, removalRanges } from '../../../src/log/system-catalog/incomplete-ranges.js';
import { catalogChanges, isRoutine, withoutUnknownProjections } from '../../../src/log/system-catalog/kinds.js';
import { limitsIn, replaceLimits } from '../../../src/log/system-catalog/limits.js';
import {
  effectsWithMissedEvents,
  missedKey,
  recordMissedEvent,
  setFirstMissed,
} from '../../../src/log/system-catalog/missed-events.js';
import { parkedOffsets, parkedSequences } from '../../../src/log/system-catalog/parked-batches.js';
import {
  backfillEntry,
  DependencyEntries,
  lacksBackfill,
  outdatedEntry,
  replacedEntry,
  takeReplaced,
  validSince,
  validSinceEntry,
} from '../../../src/log/system-catalog/projection-dependencies.js';
import {
  isCurrentIn,
  markMissed,
  projectionsIn,
  projectionStatus,
  storedVersion,
  versionEntry,
} from '../../../src/log/system-catalog/projection-versions.js';
import { recoverySequences } from '../../../src/log/system-catalog/recoveries.js';
import { recordReplay } from '../../../src/log/system-catalog/replays.js';
import { firstAfterRestore, recordFirstAfterRestore } from '../../../src/log/system-catalog/restores.js';
import type {
  BatchSequences,
  CatalogWriter,
  SequenceEntry,
  Sequences,
} from '../../../src/log/system-catalog/sequences.js';
import { recordForgottenStream, recordStreamPrefix } from '../../../src/log/system-catalog/streams.js';
import { adoptedOffset, listedOffset, startEntries } from '../../../src/log/upgrade/subscription-starts.js';
import { isCounter } from '../../../src/log/system-catalog/timers.js';
import {
  recordGuarded,
  recordLateWrite,
  recordUpgradeFacts,
  upgradedTables,
} from '../../../src/log/system-catalog/upgrade-facts.js';
import {
  recordPortion,
  setUpgradeStatus,
  upgradedRows,
  upgradeStatus,
} from '../../../src/log/system-catalog/upgrade-progress.js';

const NONE: Sequences = new Map();

const state = (sequences: BatchSequences): Sequences => new Map(Object.entries(sequences));

/** The sequences that a function adds to batch 7. */
function written(write: (tx: CatalogWriter) => void, storedSequences = NONE): Sequences {
  const changedSequences = new Map<string, number>();
  write({
    offset: 7,
    storedSequences,
    changedSequences,
    recordSequence: (name, value) => void changedSequences.set(name, value),
    setSequence(name, value) {
      if (storedSequences.get(name) !== value) changedSequences.set(name, value);
    },
  });
  return changedSequences;
}

/** Compares names, values and their order. Returns them as a state. */
function expectStored(actual: Iterable<SequenceEntry>, expected: BatchSequences): Sequences {
  expect([...actual]).toEqual(Object.entries(expected));
  return state(expected);
}

it('stores the marks of attempts in slots, which say nothing of projections or of an opening', () => {
  const mark = { offset: 5, place: 2, count: 3, overlap: 'overtaken' } as const;
  const stored = expectStored(
    written((tx) => setAttemptMark(tx, 'a.b', 0, mark)),
    {
      'memoir.dependency.attempt.0.offset.a.b': 5,
      'memoir.dependency.attempt.0.place.a.b': 2,
      'memoir.dependency.attempt.0.count.a.b': 3,
      'memoir.dependency.attempt.0.overlap.a.b': 2,
    },
  );
  expect([attemptMarks(stored, 'a.b'), attemptMarks(stored, 'b')]).toEqual([[mark], []]);
  expect([withoutUnknownProjections(stored, []), catalogChanges([...stored]).isOfOpening]).toEqual([stored, false]);
});

describe('projections', () => {
  const sums = { name: 'a.b', version: 3 };

  it('store their version, negated once they have missed a batch', () => {
    const current = expectStored([versionEntry(sums)], { 'memoir.projection.a.b': 3 });
    const miss = (tx: CatalogWriter) => markMissed(tx, 'a.b');
    const missed = expectStored(written(miss, current), { 'memoir.projection.a.b': -3 });
    expectStored(written(miss, missed), {});
    const all = [current, missed, NONE];
    expect(all.map((one) => projectionStatus(one, 'a.b'))).toEqual(['current', 'missed', undefined]);
    expect(all.map((one) => storedVersion(one, 'a.b'))).toEqual([3, 3, undefined]);
    expect(all.map((one) => isCurrentIn(one, sums))).toEqual([true, false, false]);
    expect(projectionsIn({ tasks: 1, 'memoir.projection.a.b': -3 })).toEqual(['a.b']);
  });

  it('store digests of their dependencies, or negative codes that say why they are outdated', () => {
    const record = new DependencyEntries('p', { options: 10, migrations: 1, definitions: 20, conversions: 2 });
    const same = expectStored(record.entries, {
      'memoir.dependency.options.p': 10,
      'memoir.dependency.migrations.p': 1,
      'memoir.dependency.definitions.p': 20,
      'memoir.dependency.conversions.p': 2,
    });
    const mixed = written((tx) => record.markMixed(tx));
    expectStored(mixed, { 'memoir.dependency.definitions.p': -1 });
    const nulls = expectStored([outdatedEntry('p', 'countedNulls')], { 'memoir.dependency.definitions.p': -2 });
    expect([same, mixed, nulls].map((one) => record.differenceFrom(one))).toEqual([undefined, 'mixed', 'countedNulls']);
  });

  it('record rebuilds, reverted rebuilds and skipped backfills in sequences', () => {
    const rebuilt = expectStored([validSinceEntry('p', 5)], { 'memoir.dependency.since.p': 5 });
    expect(validSince(rebuilt, 'p')).toBe(5);
    const replaced = new Map(expectStored([replacedEntry('p', 2)], { 'memoir.dependency.replaced.p': 2 }));
    expect([...takeReplaced(replaced)]).toEqual([['p', 2]]);
    expect(replaced.size).toBe(0);
    const skipped = expectStored([backfillEntry('p', 'skipped')], { 'memoir.dependency.partial.p': 1 });
    const done = expectStored([backfillEntry('p', 'done')], { 'memoir.dependency.partial.p': 0 });
    expect([skipped, done].map((one) => lacksBackfill(one, 'p'))).toEqual([true, false]);
  });

  it('store the fingerprint of their last batch, or 0', () => {
    const stored = expectStored([fingerprintEntry(5)], { 'memoir.dependency.fingerprint': 5 });
    expect([stored, NONE].map(fingerprintIn)).toEqual([5, 0]);
  });

  it('store parked batches by their offsets', () => {
    const stored = expectStored(state(parkedSequences([10, 9])), { 'memoir.parked.10': 10, 'memoir.parked.9': 9 });
    expect(parkedOffsets(stored)).toEqual([9, 10]);
  });

  it('store the start of an incomplete range in its name', () => {
    const ranges = [{ projection: '1.p', from: 2, to: 6 }];
    const removals = [{ table: 't', from: 3, to: 4 }];
    const stored = state(lossSequences({ incomplete: ranges, removals }, new Map(), 7));
    expectStored(stored, { 'memoir.incomplete.2.1.p': 6, 'memoir.incomplete.removals.3.t': 4, 'memoir.incomplete': 7 });
    expect(incompleteRanges(stored)).toEqual(ranges);
    expect(removalRanges(stored)).toEqual(removals);
  });

  it('extend an incomplete range, and never shorten it', () => {
    const stored = new Map([['memoir.incomplete.2.p', 6]]);
    const add = (from: number, to: number) =>
      lossSequences({ incomplete: [{ projection: 'p', from, to }], removals: [] }, stored, 9);
    expect([add(2, 4), add(4, 8)]).toEqual([{}, { 'memoir.incomplete.2.p': 8, 'memoir.incomplete': 9 }]);
  });

  it('lose their catalog entries once they are undefined, while all other entries stay', () => {
    const kept = {
      tasks: 1,
      'memoir.projection.a.b': 3,
      'memoir.dependency.since.a.b': 2,
      'memoir.dependency.environment.since': 1,
      'memoir.dependency.upgrade.known.u': 1,
    };
    const all = state({ ...kept, 'memoir.projection.p': 1, 'memoir.dependency.options.p': 4 });
    expectStored(withoutUnknownProjections(all, [sums]), kept);
  });
});

describe('upgrades', () => {
  it.each([
    ['done', 1],
    ['notMissed', 0],
  ] as const)('store the status %s as %i', (status, value) => {
    const stored = written((tx) => setUpgradeStatus(tx, 'u', status));
    expectStored(stored, { 'memoir.upgrade.u': value });
    expect(upgradeStatus(stored, 'u')).toBe(status);
  });

  it('store the negated number of rows while they run', () => {
    const first = written((tx) => recordPortion(tx, 'u', 1, 6));
    expectStored(first, { 'memoir.upgrade.u': -1, 'memoir.upgrades-base': 6 });
    expect([upgradeStatus(first, 'u'), upgradedRows(first, 'u')]).toEqual(['running', 1]);
    const last = written((tx) => recordPortion(tx, 'u', 'done', 0));
    expectStored(last, { 'memoir.upgrade.u': 1, 'memoir.upgrades-base': 0 });
  });

  it('store what they have read, and later writes to it, with JSON in the names', () => {
    const stored = written((tx) => recordUpgradeFacts(tx, 'u', ['t'], { release: 1, known: 2 }));
    expectStored(stored, {
      'memoir.dependency.upgrade.read.["u","t"]': 7,
      'memoir.dependency.upgrade.release.u': 1,
      'memoir.dependency.upgrade.known.u': 2,
    });
    const table = { upgrade: 'u', table: 't', offset: 7 };
    expect(upgradedTables(stored)).toEqual([table]);
    const late = written((tx) => recordLateWrite(tx, table));
    expectStored(late, {
      'memoir.dependency.upgrade.firstLate.["u","t"]': 7,
      'memoir.dependency.upgrade.lastLate.["u","t"]': 7,
    });
    expectStored(written(recordGuarded), { 'memoir.dependency.upgrade.guarded': 1 });
  });
});

describe('a cluster', () => {
  it('stores its release, with 0 for a removed definition', () => {
    const next = { number: 2, since: 9, digests: { 'table.a': 6 } };
    const stored = state(releaseSequences({ number: 1, since: 0, digests: { 'table.b': 5 } }, next));
    expectStored(stored, {
      'memoir.setting.release': 2,
      'memoir.setting.release-since': 9,
      'memoir.setting.release.table.a': 6,
      'memoir.setting.release.table.b': 0,
    });
    expect(activeReleaseIn(stored)).toEqual(next);
  });

  it('stores its limits, with -1 for a lifted one', () => {
    const stored = written((tx) => replaceLimits(tx, { rows: 5 }, { 'rows.t': 0 }));
    expectStored(stored, {
      'memoir.setting.limit.rowBytesMax': -1,
      'memoir.setting.limit.rows': -1,
      'memoir.setting.limit.rows.t': 0,
    });
    expect([limitsIn(stored), limitsIn(NONE)]).toEqual([{ 'rows.t': 0 }, undefined]);
  });

  it('stores deletions of history, recoveries and the head of a restored store', () => {
    expectStored(state(deletionSequences(9, 4)), {
      'memoir.setting.deleted-before': 9,
      'memoir.setting.deleted-offset': 4,
    });
    expectStored(state(recoverySequences('abc', 5)), { 'memoir.setting.recovered.abc': 5 });
  });

  it.each([
    [0, 0],
    [undefined, -1],
  ])('stores the adopted offset %s of a subscription as %i', (adopted, value) => {
    const stored = expectStored(startEntries('s', 4, adopted), {
      'memoir.setting.subscription-listed.s': 4,
      'memoir.setting.subscription-adopted.s': value,
    });
    expect([listedOffset(stored, 's'), adoptedOffset(stored, 's')]).toEqual([4, adopted]);
  });
});

describe('a log', () => {
  it('can skip the rows of a batch with the mark of an attempt, but not with that of an erasure or a rebuild', () => {
    const names = ['memoir.dependency.attempt.mail.0.count', 'memoir.erasure', 'memoir.projection.totals'];
    expect(names.map(isRoutine)).toEqual([true, false, false]);
  });

  it('stores the name of its environment, and 0 when it is removed', () => {
    const named = expectStored(state(sequencesToName('test', NONE, 2)), {
      'memoir.dependency.environment.since': 2,
      'memoir.dependency.environment.name.test': 2,
    });
    expect(environmentIn(named)).toBe('test');
    expectStored(state(sequencesToName(undefined, named, 5)), {
      'memoir.dependency.environment.since': 0,
      'memoir.dependency.environment.changed': 5,
    });
  });

  it('keeps the offset of the first event that an effect missed, and stores 0 when none is left', () => {
    const name = 'memoir.missed.["mail","placed"]';
    const key = missedKey('mail', 'placed');
    const miss = (tx: CatalogWriter) => recordMissedEvent(tx, key);
    const open = expectStored(written(miss, state({ [name]: 3 })), { [name]: 3 });
    const closed = written((tx) => setFirstMissed(tx, key, Infinity));
    expectStored(closed, { [name]: 0 });
    expectStored(written(miss, closed), { [name]: 7 });
    expect([open, closed].map(effectsWithMissedEvents)).toEqual([['mail'], []]);
  });

  it('stores offsets for erasures, corrections and streams', () => {
    const stored = written((tx) => {
      recordErasureOffset(tx, 7);
      recordStreamPrefix(tx, 'order-');
      recordForgottenStream(tx);
    });
    expectStored(stored, { 'memoir.erasure': 7, 'memoir.setting.streams.order-': 7, 'memoir.forgotten-streams': 7 });
    expectStored(state(correctionSequences(4)), { 'memoir.dependency.corrected': 4 });
  });

  it('stores the first delivery after a restore under the part of the lineage that crashes keep', () => {
    const root = 'c0b1ed0012345678';
    const stored = written((tx) => recordFirstAfterRestore(tx, root + 'a'.repeat(16)));
    expectStored(stored, { [`memoir.dependency.restored.${root}`]: 7 });
    expect(firstAfterRestore(withoutUnknownProjections(stored, []), root + 'b'.repeat(16))).toBe(7);
    expect(catalogChanges([...stored]).isOfOpening).toBe(false);
  });

  it('never lowers the recorded offset of a replay', () => {
    const replay = (tx: CatalogWriter) => recordReplay(tx, 5);
    expectStored(written(replay), { 'memoir.replayed': 5 });
    expectStored(written(replay, state({ 'memoir.replayed': 6 })), {});
  });

  it('treats the timer sequence as a counter, like id sequences', () => {
    expect(['memoir.timers', 'tasks', 'memoir.erasure'].map(isCounter)).toEqual([true, true, false]);
  });
});
