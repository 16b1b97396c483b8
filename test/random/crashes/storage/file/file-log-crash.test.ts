import { describe, expect, it } from 'vitest';

import {
  FileLogSimulation,
  type Action,
  type SimulationOptions,
} from '../../../../support/logs/file-log-simulation.js';
import { SimulatedDisk, withReader, type DiskFault } from '../../../../support/logs/simulated-disk.js';
import { SECTOR } from '../../../../support/logs/simulated-inode.js';

// Runs fixed scripts with a crash or another fault at every call of the disk. `FileLogSimulation` checks the log after
// each of them.

const append = (count: number, schema = 'a'): Action => ({ do: 'append', count, schema });

/** Appends of different sizes and schemas, full segments, snapshots, compaction, and restarts of all kinds. */
const APPENDS: readonly Action[] = [
  append(1),
  append(3),
  { do: 'save' },
  append(2),
  append(4),
  append(1, 'b'),
  { do: 'kill' },
  append(2, 'b'),
  append(5, 'b'),
  { do: 'save' },
  { do: 'compact', before: 8 },
  { do: 'prune', before: 8 },
  { do: 'close' },
  append(2, 'b'),
  append(2, 'c'),
  { do: 'fire timers' },
  { do: 'kill' },
  { do: 'open' },
  { do: 'close' },
];

/** Resets to an offset before the head, after it, and to the same offset again. */
const RESETS: readonly Action[] = [
  append(4),
  { do: 'save' },
  append(5),
  { do: 'reset', offset: 3 },
  append(3),
  { do: 'save' },
  { do: 'kill' },
  append(2, 'b'),
  { do: 'reset', offset: 14 },
  { do: 'kill' },
  { do: 'save' },
  append(2, 'b'),
  { do: 'reset', offset: 14 },
  { do: 'close' },
  append(1, 'b'),
  { do: 'close' },
];

/** Appends of one entry, which are written over free space, with others between them. */
const SINGLES: readonly Action[] = [
  ...Array.from({ length: 9 }, () => append(1)),
  append(3),
  { do: 'save' },
  ...Array.from({ length: 7 }, () => append(1)),
  { do: 'kill' },
  ...Array.from({ length: 7 }, () => append(1)),
  append(1, 'b'),
  ...Array.from({ length: 6 }, () => append(1, 'b')),
  { do: 'close' },
  ...Array.from({ length: 6 }, () => append(1, 'b')),
  { do: 'reset', offset: 40 },
  ...Array.from({ length: 6 }, () => append(1, 'b')),
  { do: 'close' },
];

/** Groups of several sectors, which are written over free space, and over its end. */
const GROUPS: readonly Action[] = [
  ...Array.from({ length: 9 }, (_, i) => append(20 + 4 * i)),
  { do: 'kill' },
  ...Array.from({ length: 9 }, (_, i) => append(i % 3 === 0 ? 1 : 50 - i)),
  { do: 'close' },
];
const SCRIPTS = { appends: APPENDS, resets: RESETS, singles: SINGLES, groups: GROUPS } as const;
type Script = keyof typeof SCRIPTS;
const CASES: readonly (readonly [Script, SimulationOptions])[] = [
  ...(['appends', 'resets'] as const).flatMap((script) =>
    ([{ fsync: 'always' }, { fsync: 'never' }, { fsync: { everyMs: 5 } }, { isSync: true }] as const).map(
      (options) => [script, options] as const,
    ),
  ),
  ['singles', { segmentBytes: 2000 }],
  ['singles', { segmentBytes: 2000, isSync: true }],
  ['groups', { segmentBytes: 100_000 }],
];

type Options = SimulationOptions;

/** `npm run test:long -- crash` checks every case; otherwise, it is one of so many. */
const SHARE = process.env['MEMOIR_ROUNDS'] === undefined ? 20 : 1;

/** Runs a script with a fault at one call. */
async function runWithFault(
  [simulation, script]: readonly [FileLogSimulation, Script],
  disk: SimulatedDisk,
  call: number,
  fault: DiskFault,
): Promise<void> {
  disk.faults = (at) => (at === call ? fault : undefined);
  await simulation.run(SCRIPTS[script]);
  disk.faults = () => undefined;
}

async function callsOf(script: Script, options: Options, disk: SimulatedDisk): Promise<readonly string[]> {
  await new FileLogSimulation(disk, options).run(SCRIPTS[script]);
  return disk.calls;
}

/** Runs the script with a crash at each call, and checks the log with different parts of the unsynced data lost. */
async function crashAtEachCall(
  script: Script,
  options: Options,
  isDurable?: boolean,
  createDisk = () => new SimulatedDisk(),
  share = 1,
): Promise<number> {
  let checks = 0;
  let cases = 0;
  for (let call = 0; ; call++) {
    const disk = createDisk();
    const simulation = new FileLogSimulation(disk, options, isDurable);
    await runWithFault([simulation, script], disk, call, 'crash');
    const { isDown, unsynced } = disk;
    const check = async (remaining: SimulatedDisk, what: string): Promise<void> => {
      checks++;
      try {
        await simulation.copy().check(remaining);
      } catch (error) {
        const message = `crash at call ${call}, ${disk.calls.at(-1)}, ${what}: ${(error as Error).message}`;
        throw new Error(message, { cause: error });
      }
    };
    for (let names = 0; names <= unsynced.names; names++)
      for (const bytes of lengths(unsynced.bytes))
        if (cases++ % share === 0)
          await check(disk.afterCrash({ names, bytes }), `${names} names and ${bytes} bytes remain`);
    if (script === 'groups' && unsynced.bytes > SECTOR)
      for (let lostSectors = 1; lostSectors < 2 ** 4; lostSectors++)
        await check(disk.afterCrash({ ...unsynced, lostSectors }), `sectors ${lostSectors.toString(2)} are lost`);
    await check(disk.afterKill(), 'all data remains');
    if (!isDown) return checks;
  }
}

/** Runs the script with each other fault at each call, and checks the log after a crash, and after a kill. */
async function failAtEachCall(script: Script, options: Options, createDisk = () => new SimulatedDisk()) {
  const calls = await callsOf(script, options, createDisk());
  let checks = 0;
  for (const [i, fault] of (['EIO', 'ENOSPC', 'short', 'flip'] as const).entries()) {
    for (let call = i % SHARE; call < calls.length; call += SHARE) {
      for (const end of ['crash', 'kill'] as const) {
        const disk = createDisk();
        const simulation = new FileLogSimulation(disk, options);
        try {
          await runWithFault([simulation, script], disk, call, fault);
          await simulation.check(end === 'crash' ? disk.afterCrash({ names: 0, bytes: 0 }) : disk.afterKill());
        } catch (error) {
          const message = `${fault} at call ${call}, ${calls[call]}, then ${end}: ${(error as Error).message}`;
          throw new Error(message, { cause: error });
        }
        checks++;
      }
    }
  }
  return checks;
}

/** Some lengths from 0 to `max`, including those next to both ends. */
function lengths(max: number): readonly number[] {
  const step = Math.max(1, Math.floor(max / 7));
  const steps = Array.from({ length: Math.floor(max / step) }, (_, i) => i * step + (i % 3));
  return [...new Set([0, 1, ...steps, max - 1, max])].filter((length) => length >= 0 && length <= max);
}

/** A disk as on systems other than Linux, where a write has to be synced by a second call. */
class PlainDisk extends SimulatedDisk {
  override open(path: string, how: 'read' | 'change' | 'create') {
    return super.open(path, how);
  }
}

describe('a crash at any call, with any part of the unsynced data lost', () => {
  it.each(CASES)('leaves a valid, usable log: %s, %o', async (script, options) => {
    const checks = await crashAtEachCall(script, options, undefined, undefined, SHARE);
    console.info(`${script}, ${JSON.stringify(options)}: ${checks} crashes`);
    expect(checks).toBeGreaterThan(500);
  });

  it('leaves a valid, usable log on a disk that does not write through', async () => {
    const checks = await crashAtEachCall('appends', {}, undefined, () => new PlainDisk(), SHARE);
    expect(checks).toBeGreaterThan(500);
  });
});

describe('on Windows, while a reader keeps all files open', () => {
  const createDisk = () => withReader(new SimulatedDisk('windows'));
  const all = CASES.filter(([script]) => script === 'appends' || script === 'resets');
  const eachOptionOnce: typeof CASES = [
    ['appends', { fsync: 'always' }],
    ['appends', { fsync: 'never' }],
    ['resets', { fsync: { everyMs: 5 } }],
    ['resets', { isSync: true }],
  ];
  const cases = SHARE === 1 ? all : eachOptionOnce;

  it.each(cases)('a crash at any call leaves a valid, usable log: %s, %o', async (script, options) => {
    expect(await crashAtEachCall(script, options, undefined, createDisk, SHARE)).toBeGreaterThan(500);
  });

  it.each(cases)('a fault of any call loses no acknowledged entry: %s, %o', async (script, options) => {
    expect(await failAtEachCall(script, options, createDisk)).toBeGreaterThan(50);
  });
});

describe('a fault of any call', () => {
  it.each(CASES)('is reported correctly, and loses no acknowledged entry: %s, %o', async (script, options) => {
    expect(await failAtEachCall(script, options)).toBeGreaterThan(20);
  });
});

describe('the simulation', () => {
  it('detects a log that acknowledges entries before it syncs them', async () => {
    await expect(crashAtEachCall('appends', { fsync: 'never' }, true)).rejects.toThrow('acknowledged entries are lost');
  });

  it('detects a log that does not sync the folder', async () => {
    class FaultyDisk extends SimulatedDisk {
      override syncDir(): Promise<void> {
        return Promise.resolve();
      }
    }
    await expect(crashAtEachCall('appends', {}, true, () => new FaultyDisk(), SHARE)).rejects.toThrow(
      /lost|cannot be opened/,
    );
  });

  it('detects a log that removes old files before a reset is committed', async () => {
    class FaultyDisk extends SimulatedDisk {
      override async rename(from: string, to: string) {
        if (to.includes('/begin-')) for (const path of this.paths) if (/\/log-/.test(path)) await this.remove(path);
        await super.rename(from, to);
      }
    }
    const crashes = crashAtEachCall('resets', {}, true, () => new FaultyDisk(), SHARE);
    await expect(crashes).rejects.toThrow(/lost|missing|too many entries were compacted|cannot be opened/);
  });

  it('detects a log that renames a file before syncing it', async () => {
    class FaultyDisk extends SimulatedDisk {
      override async open(path: string, how: 'read' | 'change' | 'create') {
        const file = await super.open(path, how);
        return how === 'create' ? { ...file, sync: () => Promise.resolve() } : file;
      }
    }
    const crashes = crashAtEachCall('appends', {}, true, () => new FaultyDisk(), SHARE);
    await expect(crashes).rejects.toThrow(/lost|snapshot|cannot be opened/);
  });
});
