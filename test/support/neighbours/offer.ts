export type Controls = Readonly<Record<string, (...args: never[]) => unknown>>;

/** In a child process: answers the calls of its parent, one at a time, and ends with it. */
export function offer(controls: Controls): void {
  process.on('disconnect', () => process.exit(0));
  process.on('message', ([name, ...args]: readonly [string, ...never[]]) => {
    void Promise.resolve(controls[name]!(...args)).then((value) => process.send!({ value }));
  });
  process.send!({});
}
