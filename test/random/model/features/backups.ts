// A backup that is updated now and then, while the store runs. Each of its moments restores to the model's state there.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

import { openStore, type Projection } from '../../../../src/entries/index.js';
import { fileLog, type RestoredLog } from '../../../../src/entries/log-file.js';
import { segmentsIn } from '../../../../src/storage/file/files/file-names.js';
import { isSameLog } from '../../../../src/log/lineage.js';
import { feature } from '../harness/feature.js';
import { IN_FILES } from '../harness/kinds.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Store, Tables } from '../harness/store-types.js';
import { expectNotInFiles } from './erased-texts.js';

interface Backup {
  readonly dir: string;
  readonly floor: number;
  readonly head: number;
  readonly lineage: string;
  /** The oldest state that it must have. */
  readonly oldest: number;
  /** What has happened to the source since the update. The model then no longer has the states of the backup. */
  source?: 'erased' | 'restored';
}

/** The most batches that a restore goes back. This many stand for the oldest state. */
const BACK_MAX = 10;

export const backups = feature({
  name: 'backups',
  kinds: IN_FILES,
  start(world, tookEffect) {
    const { model } = world;
    let backup: Backup | undefined;

    const logIn = (dir: string) => fileLog({ dir, fsync: 'never' });

    function expectedRefusal(): unknown {
      if (backup?.source === 'restored') return 'LineageChanged';
      const mayHaveGap = backup !== undefined && world.oldestCertain() > backup.head + 1;
      return mayHaveGap ? anyOf('OffsetCompacted', undefined) : undefined;
    }

    async function update(): Promise<Backup> {
      // The restore of a snapshot at the head keeps the lineage, so the backup may be able to go on. The model cannot.
      if (backup?.source === 'restored' && isSameLog(backup.lineage, world.writer.lineage)) backup = undefined;
      const dir = backup?.dir ?? world.newDir();
      const { code, value } = await attemptAsync(() => logIn(world.dir()).updateBackup(dir));
      expectMatch('the error of updating a backup', code, expectedRefusal());
      if (value === undefined) {
        backup = undefined;
        return update();
      }
      const { floor, head, isReplaced } = value;
      expectTrue('a backup lacks batches', head >= model.head, value);
      expectMatch('whether a backup is replaced', isReplaced, backup?.source === 'erased');
      // The store may have deleted expired rows meanwhile.
      await world.settle();
      expectNotInFiles(world, dir);
      const oldest = backup === undefined || isReplaced ? world.oldestCertain() - 1 : backup.oldest;
      if (head > 0) tookEffect();
      return (backup = { dir, floor, head, oldest, lineage: world.writer.lineage });
    }

    async function restore({ dir: from, floor, head, oldest }: Backup, back: number): Promise<void> {
      const at = back === BACK_MAX ? oldest : Math.max(head - back, oldest);
      const dir = world.newDir();
      const { code, value: restored } = await attemptAsync(() =>
        logIn(dir).restore(from, { at, laterReleases: 'forget' }),
      );
      // Only the program can take a snapshot back through a migration step.
      const isBeforeStep = floor > 1 && world.migrations.length > 0 && at <= world.redefinedAt;
      expectMatch(
        'the error of restoring a backup',
        code,
        isBeforeStep ? anyOf('OffsetCompacted', undefined) : undefined,
      );
      if (restored === undefined) return;
      expectMatch('the head of a restored backup', restored.head, at);
      expectNotInFiles(world, dir);
      await checkRestored(restored);
    }

    async function checkRestored({ dir, floor, head: at, staleProjections }: RestoredLog): Promise<void> {
      const own = { log: logIn(dir), clock: () => model.entries[at]!.at, expiry: 'transactions' };
      const options = world.options();
      // A later erasure has changed the batches, so the rows of a projection may not be those of its folds.
      const isErasedLater = model.entries.slice(at + 1).some(({ erased }) => erased !== undefined);
      const report = options['onError'] as (error: unknown) => void;
      const onError = (error: { reason?: string }) =>
        (isErasedLater && error.reason === 'ProjectionRepaired') || report(error);
      const outcome = await attemptAsync(() => openStore({ ...options, ...own, onError } as never));
      if (outcome.code === 'UniqueViolation' && at < world.constrainedAt) return;
      // A projection that had another version then may need batches that are gone.
      const lacksBatches = outcome.code === 'ProjectionStale' || outcome.code === 'OffsetCompacted';
      if (lacksBatches && world.redefinitions > 0 && floor > 1) return;
      expectMatch('the outcome of opening a restored backup', outcome.code && outcome, undefined);
      await using store = outcome.value as unknown as Store;
      expectTrue('a restored backup has the old lineage', store.lineage !== world.writer.lineage, store.lineage);
      await store.waitForRebuilds();
      const projections = (options['projections'] ?? []) as Projection<Tables>[];
      for (const one of projections) if (staleProjections!.includes(one.name)) await store.rebuild(one);
      store.read((db) => world.checkView(db, at));
      if (at > 0) tookEffect();
    }

    /** Flips a bit of a segment while the store is closed. The model does not change, since nothing may be lost. */
    async function damageAndRepair(place: number): Promise<void> {
      const dir = world.dir();
      const segments = segmentsIn(readdirSync(dir));
      if (segments.length === 0) return;
      const from = world.newDir();
      await logIn(dir).updateBackup(from);
      const path = `${dir}/${segments[place % segments.length]![1]}`;
      const bytes = readFileSync(path);
      bytes[bytes.length - 1 - (place % bytes.length)]! ^= 1;
      writeFileSync(path, bytes);
      const { before, after } = await logIn(dir).repair({ from });
      expectMatch('whether a log is whole before and after its repair', [before.isWhole, after.isWhole], [false, true]);
      tookEffect();
    }

    return {
      steps: {
        'repair from a backup': step({
          draw: (random) => random.below(2000),
          run: (place) => world.reopen(undefined, () => damageAndRepair(place)),
        }),
        'update the backup': step({ weight: 2, run: async () => void (await update()) }),
        'restore the backup to a moment': step({
          weight: 2,
          draw: (random) => random.below(BACK_MAX + 1),
          run: async (back) =>
            restore(backup !== undefined && backup.source === undefined ? backup : await update(), back),
        }),
      },
      onErased() {
        if (backup !== undefined) backup.source ??= 'erased';
      },
      onRestored() {
        if (backup !== undefined) backup.source = 'restored';
      },
    };
  },
});
