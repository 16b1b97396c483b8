/** A log that records its retention setting. The log only stores the text, which the store interprets. */
export interface RetentionRecorder {
  readonly retention?: RetentionRecord | undefined;
}

/** The stored retention setting. It is part of a segment or block header, so a change is saved with the next append. */
export class RetentionRecord {
  readonly #stored: () => string | undefined;
  #replacement: string | undefined;
  #default: string | undefined;

  /** @param stored returns the newest record that this process has read from the log */
  constructor(stored: () => string | undefined) {
    this.#stored = stored;
  }

  /** What the next header says; undefined if the log has no record. */
  get text(): string | undefined {
    return this.#replacement ?? this.#stored() ?? this.#default;
  }

  /** Sets the record for the next header. With undefined, the stored record stays. */
  replace(text: string | undefined): void {
    this.#replacement = text;
  }

  /** Sets the record to use unless the log already has one, or another process stores one first. */
  setDefault(text: string | undefined): void {
    this.#default = text;
  }

  /** Call when `text` has been stored, if other processes can replace it. */
  onStored(): void {
    this.#replacement = undefined;
  }
}
