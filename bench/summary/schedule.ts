import type { Sample } from '../harness/launch.js';

/** A group, ready to run. */
export interface Task {
  readonly name: string;
  /** The most rounds. */
  readonly rounds: number;
  measure(round: number): readonly Sample[] | Promise<readonly Sample[]>;
}

export interface Schedule {
  /** The time since the start, in s. */
  readonly elapsed: () => number;
  /** No further round begins that would end after this time. */
  readonly seconds: number;
  /** Receives the samples of each round. */
  readonly onRound: (name: string, samples: readonly Sample[], round: number, seconds: number) => void;
  readonly onError: (name: string, error: unknown) => void;
}

/** Runs one round of every task, then further rounds in the order of the tasks while time allows. */
export async function runInTime(tasks: readonly Task[], schedule: Schedule): Promise<void> {
  const { elapsed, seconds, onRound, onError } = schedule;
  /** The duration of each task's last round. A task that has failed never fits again. */
  const took = new Map<Task, number>();
  const runRound = async (task: Task, round: number): Promise<void> => {
    const begin = elapsed();
    try {
      const samples = await task.measure(round);
      took.set(task, elapsed() - begin);
      onRound(task.name, samples, round, took.get(task)!);
    } catch (error) {
      took.set(task, Infinity);
      onError(task.name, error);
    }
  };
  for (const task of tasks) await runRound(task, 1);
  for (const task of tasks) {
    for (let round = 2; round <= task.rounds && elapsed() + took.get(task)! < seconds; round++)
      await runRound(task, round);
  }
}
