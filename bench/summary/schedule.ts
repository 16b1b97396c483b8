import { inFolder } from '../durable/folder.js';
import type { Group } from '../harness/group.js';
import type { Sample } from '../harness/launch.js';
import { watchSteal } from '../harness/steal.js';
import type { Summary } from './published.js';

type Part = Pick<Summary, 'versions' | 'steal' | 'groups'>;

export interface Schedule {
  readonly rounds: number;
  readonly smoke: boolean;
  /** A folder on the disk to measure. */
  readonly dir: string;
  /** Receives each group that has completed all rounds. */
  readonly onGroup: (name: string, part: Part) => void;
  readonly onError: (name: string, error: unknown) => void;
}

/** Completes one group after the other, so that a failure or an interruption loses only the current one. */
export async function runGroups(groups: Readonly<Record<string, Group>>, schedule: Schedule): Promise<void> {
  const { rounds, smoke, dir, onGroup, onError } = schedule;
  for (const [name, group] of Object.entries(groups)) {
    try {
      const versions = group.prepare?.() ?? {};
      const stealSoFar = watchSteal();
      await inFolder(dir, async () => {
        const samples: Sample[] = [];
        for (let round = 1; round <= rounds; round++) samples.push(...(await group.measure(round, smoke)));
        onGroup(name, { versions, steal: stealSoFar(), groups: { [name]: samples } });
      });
    } catch (error) {
      onError(name, error);
    }
  }
}
