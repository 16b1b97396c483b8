import { loadDefinitions } from './definitions.js';

/** Makes all new folders and files private until the result is disposed, if the program's folders are private. */
export async function followPrivacy(definitions: string | undefined): Promise<Disposable | undefined> {
  if (definitions === undefined || !(await loadDefinitions(definitions)).privateFolders) return undefined;
  const before = process.umask(0o077);
  return { [Symbol.dispose]: () => void process.umask(before) };
}
