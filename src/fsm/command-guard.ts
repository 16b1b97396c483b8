import { guarded, MemoirError, SeededValues, type GuardLevel } from '../core/facade.js';

/** Detects when a command uses data that is local to this node, because its outcome could then differ between nodes. */
export class CommandGuard {
  readonly #level: () => GuardLevel;
  #name: string | undefined;
  #index = 0;
  #error: MemoirError | undefined;

  /** @param level returns the level for the entry that is applied now */
  constructor(level: () => GuardLevel) {
    this.#level = level;
  }

  get isInCommand(): boolean {
    return this.#name !== undefined;
  }

  /** Runs a handler. @throws `ImpureFold`, or the error of `halt`, whatever the handler has returned or thrown */
  run(name: string, index: number, at: number, handler: () => unknown): unknown {
    const level = this.#level();
    if (level === 'none') return this.#run(name, index, handler);
    const batch = new SeededValues(index, at, `command ${name}`);
    const guarding = { name: `${name}, entry ${index},`, batch, allowsNodeCrypto: level === 'lenient' };
    return guarded(guarding, () => this.#run(name, index, handler));
  }

  #run(name: string, index: number, handler: () => unknown): unknown {
    this.#name = name;
    this.#index = index;
    this.#error = undefined;
    let result: unknown;
    try {
      result = handler();
    } catch (error) {
      this.#throwIfHalted();
      throw error;
    } finally {
      this.#name = undefined;
    }
    this.#throwIfHalted();
    return result;
  }

  #throwIfHalted(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  /** True if this is the error that `halt` created during the last handler. */
  isHalt(error: unknown): error is MemoirError {
    return error !== undefined && error === this.#error;
  }

  /**
   * Makes the running command halt the machine. Returns the error to throw.
   *
   * @param problem continues "the command …"
   */
  halt(problem: string, advice: string, cause?: unknown): MemoirError {
    const fields = cause === undefined ? {} : { cause };
    // Do not halt outside a command, as when a caller reads an event stream that a command has returned.
    if (!this.isInCommand) return new MemoirError('OffsetCompacted', `the result of a command ${problem}`, fields);
    this.#error ??= new MemoirError(
      'EntryInvalid',
      `entry ${this.#index}: the command ${this.#name} ${problem}. The machine has halted: restore a snapshot that ` +
        'another node has taken after this entry. If all nodes have halted, deploy a handler that answers this entry ' +
        `without reading history. ${advice}`,
      { reason: 'NodeLocal', offset: this.#index, ...fields },
    );
    return this.#error;
  }

  /** Like `halt`, for a command that uses a definition which only some machines have. */
  haltForDefinition(definition: string): MemoirError {
    const message =
      `entry ${this.#index}: the command ${this.#name} uses the ${definition}, which the log has not recorded. The ` +
      'machine has halted: run it without that addition until it has passed this entry';
    this.#error ??= new MemoirError('EntryInvalid', message, { reason: 'DefinitionsDiffer', offset: this.#index });
    return this.#error;
  }
}

/** Detects V8's error for a failed `ArrayBuffer` allocation. A full heap ends the process instead of throwing. */
export function isOutOfMemory(error: unknown): boolean {
  return error instanceof RangeError && error.message.includes('allocation failed');
}

export function isImpure(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'ImpureFold';
}
