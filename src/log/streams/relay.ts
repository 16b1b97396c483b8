/** The key of an internal option of `changes`, `follow` and `consume`, whose value is a `Relay`. */
export const RELAY = Symbol('relay');

/**
 * Lets a stream continue on another store, after its own has closed. The stream leaves its reader here, and the next
 * stream that gets this object continues behind what that reader has passed, whatever its `from` says.
 */
export interface Relay<Reader = unknown> {
  reader?: Reader;
  /** Only for `consume`: called after the consumer has ended, with its error, if any, which is then not reported. */
  readonly onEnd?: (error: unknown) => void;
}
