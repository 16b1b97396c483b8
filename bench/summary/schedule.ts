import type { Sample } from '../harness/launch.js';

/** A group, ready to run. */
export interface Task {
  readonly name: string;
  measure(round: number): readonly Sample[] | Promise<readonly Sample[]>;
}

export interface Schedule {
  readonly rounds: number;
  /** Receives the samples of each round. */
  readonly onRound: (name: string, samples: readonly Sample[], round: number) => void;
  readonly onError: (name: string, error: unknown) => void;
}

/**
 * Runs all tasks in each round, so that a time in which the machine is slow spoils only one round of each. A task that
 * has failed is not repeated.
 */
export async function runRounds(tasks: readonly Task[], { rounds, onRound, onError }: Schedule): Promise<void> {
  const working = new Set(tasks);
  for (let round = 1; round <= rounds; round++) {
    for (const task of working) {
      try {
        onRound(task.name, await task.measure(round), round);
      } catch (error) {
        working.delete(task);
        onError(task.name, error);
      }
    }
  }
}
