import { getOwn } from '../values/plain-data.js';

/** Puts a field behind a getter that reports each read. It is not enumerable, so that a spread is no read. */
export function hideField(object: Record<string, unknown>, name: string, onRead: () => void): void {
  const value = getOwn(object, name);
  const get = (): unknown => {
    onRead();
    return value;
  };
  Object.defineProperty(object, name, { get, set() {}, enumerable: false, configurable: true });
}
