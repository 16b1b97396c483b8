import type { Runtime } from '../../../../src/fsm/node/runtime.js';
import type { DiskFile } from '../../../../src/entries/log-file.js';

/** The timers and files that one run of a node holds. */
export class Resources {
  readonly #held = new Set<{ readonly what: string }>();

  get held(): readonly string[] {
    return Array.from(this.#held, ({ what }) => what);
  }

  /** Returns the function that releases it. */
  hold(what: string): () => void {
    const resource = { what };
    this.#held.add(resource);
    return () => void this.#held.delete(resource);
  }

  trackTimers(after: Runtime['after']): Runtime['after'] {
    return (ms, act) => {
      const release = this.hold(`a timer of ${ms} ms`);
      const cancel = after(ms, () => {
        release();
        act();
      });
      return () => {
        release();
        cancel();
      };
    };
  }

  trackFile(path: string, file: DiskFile): DiskFile {
    const release = this.hold(`the file ${path}`);
    return { ...file, close: () => file.close().finally(release) };
  }
}
