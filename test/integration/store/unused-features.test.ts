import { execFileSync } from 'node:child_process';

import { describe, expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

/** What every commit needs, or what any transaction can use without declaring it. Any store's effect can start one. */
const ALWAYS_USED = ['changes/effects', 'commands/recorded-commands', 'history/memory-budget', 'snapshots/encoding'];

/** An update runs about 135 files. */
const FILES_MAX = 140;

/**
 * The source files in which a function runs from the call of an update until its promise resolves. V8 counts the calls
 * in a process of its own. Timers and the disk add calls to some updates, so a file counts only if all of them run it.
 *
 * @param setUp statements that can use `store`
 */
function filesOfUpdate(setUp = ''): readonly string[] {
  const program = `
    import { Session } from 'node:inspector/promises';
    import * as z from 'zod';

    const session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true });
    const { openStore, table } = await import('./.compiled/entries/index.js');
    const { fileLog } = await import('./.compiled/entries/log-file.js');

    const Task = z.object({ id: z.string(), rank: z.number() });
    const tables = { tasks: table(Task, { primaryKey: 'id', indexes: { byRank: ['rank'] } }) };
    const store = await openStore({ tables, log: fileLog({ dir: ${JSON.stringify(testFolder())} }) });
    await store.transact((tx) => tx.tasks.insert({ id: 'a', rank: 0 }));
    ${setUp}
    const updates = [];
    for (let rank = 1; rank <= 5; rank++) {
      await session.post('Profiler.takePreciseCoverage');
      await store.transact((tx) => tx.tasks.update('a', { rank }));
      const { result } = await session.post('Profiler.takePreciseCoverage');
      const run = result.filter(({ functions }) => functions.some(({ ranges }) => ranges[0].count > 0));
      updates.push(run.flatMap(({ url }) => url.split('/.compiled/')[1] ?? []));
    }
    await store.close();
    console.log(JSON.stringify(updates[0].filter((file) => updates.every((files) => files.includes(file)))));`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: root });
  return JSON.parse(String(printed)) as string[];
}

const SUBJECTS = /^(?:snapshots|history|constraints|commands|changes|releases|corrections)(?:\/[\w-]+(?=\/))?/;
const OTHERS = /^(?:projections|log\/erasure|engine\/consistency|store\/statistics|store\/state-machines)/;

function featuresIn(files: readonly string[]): readonly string[] {
  const folders = files.flatMap((file) => SUBJECTS.exec(file) ?? OTHERS.exec(file) ?? []);
  return [...new Set(folders)].toSorted();
}

describe('an update of an indexed table in a folder', () => {
  it('runs no feature that the store does not use, and a limited number of files', () => {
    const files = filesOfUpdate();
    expect(featuresIn(files)).toEqual(ALWAYS_USED);
    expect(files).toContain('storage/file/file-log-writer.js');
    expect(files.length).toBeLessThanOrEqual(FILES_MAX);
  });

  it('runs a feature that the program has begun to use', () => {
    const files = filesOfUpdate(`store.consume(() => {}, { policy: { block: 10 } });`);
    expect(files).toContain('changes/consumers/consumers.js');
  });
});
