// What Windows refuses while files are open, in its strictest form: without POSIX semantics, as with libuv before 1.49
// or on exFAT. Sources: the remarks on FILE_RENAME_INFORMATION, DeleteFile and FlushFileBuffers in Microsoft's
// documentation, and src/win/fs.c in libuv, which opens files with FILE_SHARE_DELETE, so that they can be renamed.

interface Handle {
  path: string;
}

export class WindowsRules {
  readonly #handles = new Set<Handle>();
  /** Files that were removed while they were open. They keep their names, and refuse all calls. */
  readonly #deletePending = new Set<string>();
  readonly #removeName: (path: string) => void;
  #keptOpen: RegExp | undefined;

  constructor(removeName: (path: string) => void) {
    this.#removeName = removeName;
  }

  /** Another process opens the matching files, present and future ones, and never closes them. */
  keepOpen(pattern: RegExp, present: readonly string[]): void {
    this.#keptOpen = pattern;
    for (const path of present) if (pattern.test(path)) this.open(path);
  }

  isDeletePending(path: string): boolean {
    return this.#deletePending.has(path);
  }

  /** Call before any access to a name. */
  access(path: string): void {
    if (this.isDeletePending(path)) throw denied(path);
  }

  /** Returns a function that closes the file. */
  open(path: string): () => void {
    const handle = { path };
    this.#handles.add(handle);
    return () => {
      this.#handles.delete(handle);
      if (!this.#isOpen(handle.path) && this.#deletePending.delete(handle.path)) this.#removeName(handle.path);
    };
  }

  /** @param isFolder whether `to` is a folder */
  rename(from: string, to: string, isFolder: boolean): void {
    const hasOpenFiles = [...this.#handles].some(({ path }) => path.startsWith(`${from}/`));
    if (isFolder || hasOpenFiles || this.#isOpen(to)) throw denied(to);
    for (const handle of this.#handles) if (handle.path === from) handle.path = to;
    if (this.#keptOpen?.test(to) === true) this.open(to);
  }

  remove(path: string): void {
    if (this.#isOpen(path)) this.#deletePending.add(path);
    else this.#removeName(path);
  }

  /** All processes end. */
  closeAll(): void {
    this.#keptOpen = undefined;
    this.#handles.clear();
    for (const path of this.#deletePending) this.#removeName(path);
    this.#deletePending.clear();
  }

  #isOpen(path: string): boolean {
    return [...this.#handles].some((handle) => handle.path === path);
  }
}

export function denied(path: string): Error {
  return Object.assign(new Error(`EPERM: ${path}`), { code: 'EPERM' });
}
