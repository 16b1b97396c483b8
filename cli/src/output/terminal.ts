/** Where a command reads and writes, so that tests can replace it. */
export interface Terminal {
  /** Writes to standard output; resolves when it can take more. */
  write(output: string | Uint8Array): Promise<void>;
  /** Writes a line to standard error. */
  warn(line: string): void;
  /** Shows a line that the next one replaces; an empty one removes it. Only on a terminal. */
  progress(line: string): void;
  /** The width of standard output; undefined if that is not a terminal. */
  readonly columns: number | undefined;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  /** Reads standard input. */
  readonly input: AsyncIterable<Uint8Array>;
}

/** Text is collected up to this length, because a call for each line is slow. */
const CHUNK_LENGTH = 2 ** 15;

/** Writes lines in larger pieces. Call `end` after the last. */
export class LineWriter {
  readonly #terminal: Terminal;
  #pending = '';

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  async line(text: string): Promise<void> {
    this.#pending += `${text}\n`;
    if (this.#pending.length >= CHUNK_LENGTH) await this.end();
  }

  async end(): Promise<void> {
    const text = this.#pending;
    this.#pending = '';
    if (text !== '') await this.#terminal.write(text);
  }
}

/** Text that was stored may hold control characters, which must not reach a terminal. */
export function printable(text: string): string {
  // Control characters, and those that change the direction of text (Unicode, UAX #9).
  return text.replace(/[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu, (character) => {
    const known = { '\n': '\\n', '\t': '\\t', '\r': '\\r' }[character];
    return known ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
