import type { LoadedMachine, NodeMachine } from '../state/node-machines.js';
import type { NodeRelease } from './releases.js';

/** The state that a leader has converted before proposing an activation. It is reused to apply the activation. */
export class Trial implements Disposable {
  readonly #source: string;
  #result: LoadedMachine | undefined;

  private constructor(source: string, result: LoadedMachine) {
    this.#source = source;
    this.#result = result;
  }

  /** @param convert must take its snapshot of the machine synchronously */
  static async run(machine: NodeMachine, convert: () => Promise<LoadedMachine>): Promise<Trial> {
    return new Trial(stateOf(machine), await convert());
  }

  /** Hands over the result, once. Returns undefined if an entry or a restore has changed the state since the trial. */
  take(machine: NodeMachine, release: NodeRelease): LoadedMachine | undefined {
    const result = this.#result;
    if (result?.release !== release || stateOf(machine) !== this.#source) return undefined;
    this.#result = undefined;
    return result;
  }

  [Symbol.dispose](): void {
    this.#result?.fsm.close();
    this.#result = undefined;
  }
}

function stateOf({ fsm }: NodeMachine): string {
  return JSON.stringify([fsm.store.lineage, fsm.store.head, fsm.stateHash()]);
}
