import type { AnyStreamEvent, StreamRange } from '../../../log/events/event-stream-types.js';
import { isCompacted } from '../../../log/position.js';
import { MemoirError, show } from '../../../platform/errors.js';
import { RepeatableRead } from '../repeatable-read.js';
import type { AnyStream } from './state-stream.js';

/**
 * Halts a state machine, because the running command may have a different outcome on other nodes. Returns an error to
 * throw; the machine halts even if the command catches it.
 *
 * @param problem continues "the command …"
 */
export type HaltCommand = (problem: string, advice: string, cause?: unknown) => MemoirError;

/** The codes of failures to read stored batches. */
const UNREADABLE = ['Damaged', 'LogRefused', 'FormatUnknown', 'SchemaIncompatible'];

const ADVICE = 'To prevent this, give every node `streamsAsState`, and propose the `setupEntries()` of one';

/**
 * A stream that a command of a state machine reads from the node's own log. The command gets what a node with the whole
 * log would give it, or the machine halts.
 */
export class LocalStream implements AnyStream {
  readonly name: string;
  readonly head: number;
  readonly #logged: AnyStream;
  readonly #halt: HaltCommand;

  constructor(logged: AnyStream, halt: HaltCommand) {
    ({ name: this.name, head: this.head } = logged);
    this.#logged = logged;
    this.#halt = halt;
  }

  get floor(): number {
    if (this.#logged.floor === 1) return 1;
    throw this.#halt(`reads the floor of the stream ${show(this.name)}, which is different on each node`, ADVICE);
  }

  read(range?: StreamRange): Iterable<AnyStreamEvent> {
    try {
      const events = this.#logged.read(range);
      return new RepeatableRead(() => this.#events(events));
    } catch (error) {
      throw this.#haltIfMissing(error);
    }
  }

  *#events(events: Iterable<AnyStreamEvent>): Generator<AnyStreamEvent, void, undefined> {
    try {
      yield* events;
    } catch (error) {
      throw this.#haltIfMissing(error);
    }
  }

  #haltIfMissing(error: unknown): unknown {
    if (error instanceof MemoirError && UNREADABLE.includes(error.code))
      return this.#halt(`cannot read the stream ${show(this.name)} from the folder of this node`, ADVICE, error);
    if (!isCompacted(error)) return error;
    const problem = `reads events of the stream ${show(this.name)} that this node does not have, but others may`;
    return this.#halt(problem, ADVICE, error);
  }
}

/** A stream outside `streamsAsState`, which the entries of a node of memoir 0.13 or earlier could not read. */
export function unreadableStream({ name, head }: AnyStream): AnyStream {
  const refuse = (): never => {
    const advice = 'Add its prefix to `streamsAsState`';
    throw new Error(`a command cannot read the stream ${show(name)}, whose events not all nodes have. ${advice}`);
  };
  return {
    name,
    head,
    get floor() {
      return refuse();
    },
    read: refuse,
  };
}
