import { equalPlain } from '../../../core/facade.js';
import type { LogEntry } from './disk.js';
import type { StateMachine } from '../../../fsm/types.js';

/** Checks the safety properties of Raft, and that all machines agree. Each method throws if a property is violated. */
export class SafetyChecks {
  readonly #leaders = new Map<number, string>();
  readonly #log = new Map<number, LogEntry>();
  /** The index of each committed proposal. */
  readonly #indexes = new Map<number, number>();
  readonly #answers = new Map<number, unknown>();
  /** State hashes by `appliedIndex`. */
  readonly #hashes = new Map<number, string>();

  /** The newest index that any node has committed. */
  get commitIndex(): number {
    return this.#log.size;
  }

  onElected(name: string, term: number): void {
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== name) throw new Error(`${other} and ${name} are both leaders in term ${term}`);
    this.#leaders.set(term, name);
  }

  onCommitted(name: string, entry: LogEntry): void {
    const { index, term, proposal } = entry;
    const agreed = this.#log.get(index);
    if (agreed === undefined) {
      if (index !== this.commitIndex + 1) throw new Error(`${name} committed ${index} after ${this.commitIndex}`);
      this.#log.set(index, entry);
    } else if (agreed.term !== term || agreed.proposal !== proposal) {
      throw new Error(`${name} committed a different entry ${index}: its term is ${term}, not ${agreed.term}`);
    }
    if (proposal === 0) return;
    const first = this.#indexes.get(proposal) ?? index;
    if (first !== index) throw new Error(`proposal ${proposal} was committed twice: as entries ${first} and ${index}`);
    this.#indexes.set(proposal, index);
  }

  onApplied(name: string, { index, proposal }: LogEntry, answer: unknown, machine: StateMachine): void {
    if (proposal === 0) return;
    if (machine.appliedIndex < index) throw new Error(`${name} went on without applying entry ${index}`);
    if (!this.#answers.has(index)) this.#answers.set(index, answer);
    if (!equalPlain(this.#answers.get(index), answer)) {
      const [said, before] = [answer, this.#answers.get(index)].map((one) => JSON.stringify(one));
      throw new Error(`${name} answered entry ${index} with ${said}, but another node with ${before}`);
    }
    this.checkState(name, machine);
  }

  /** Checks that a machine has the same state as all others at its index. */
  checkState(name: string, machine: StateMachine): void {
    const { appliedIndex } = machine;
    const hash = machine.stateHash();
    const agreed = this.#hashes.get(appliedIndex);
    if (agreed === undefined) this.#hashes.set(appliedIndex, hash);
    else if (agreed !== hash) throw new Error(`the state of ${name} at entry ${appliedIndex} differs from other nodes`);
  }

  onAnswered(proposal: number, index: number): void {
    if (this.#indexes.get(proposal) !== index)
      throw new Error(`proposal ${proposal} was answered as entry ${index}, but was not committed there`);
  }
}
