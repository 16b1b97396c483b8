import type { Entry } from '../../fsm/types.js';

/**
 * Tells `fsmContract` where to import the function that creates the machine, to replay logs in a process with a
 * different time, time zone and locale. On Windows, the locale stays the same.
 */
export interface OtherProcess {
  /** The module that exports the function, as an absolute path or a `file:` URL. */
  readonly module: string | URL;
  /** The name of the export. Default: `create`. */
  readonly name?: string;
  /** Options for Node, for example to load a TypeScript module. */
  readonly execArgv?: readonly string[];
}

/**
 * The program of the other process: reads entries, and writes answers and state hashes. It shifts the clocks before it
 * loads other modules, because these may keep references to global functions.
 */
const SCRIPT = `
  const [shiftedClock, module, name] = process.argv.slice(1);
  const { shiftClock } = await import(shiftedClock);
  shiftClock();
  const { [name]: create } = await import(module);
  let text = '';
  for await (const piece of process.stdin) text += piece;
  const machine = create();
  const answers = [];
  const hashes = [];
  for (const [index, term, data] of JSON.parse(text)) {
    answers.push(machine.apply({ index, term, data: new Uint8Array(Buffer.from(data, 'base64')) }));
    hashes.push(machine.stateHash());
  }
  process.stdout.write(JSON.stringify({ answers, hashes }));
`;

/** The neighboring module, with the same extension as this one: `.ts` or `.js`. */
const SHIFTED_CLOCK = import.meta.url.replace('other-process', 'shifted-clock');
/**
 * Turkish formats numbers, sorts letters and lower-cases "I" differently from most languages. On Windows, ICU takes the
 * locale from the user's settings, and ignores `LC_ALL`.
 */
const LANGUAGE = 'tr_TR.UTF-8';

/** Applies entries in a new process, and returns the results. @throws (rejects) if the process fails */
export async function replayInOtherProcess(
  entries: readonly Entry[],
  { module, name = 'create', execArgv = [] }: OtherProcess,
): Promise<{ readonly answers: readonly unknown[]; readonly hashes: readonly string[] }> {
  const { execFile } = await import('node:child_process');
  const { pathToFileURL } = await import('node:url');
  const url = module instanceof URL || module.startsWith('file:') ? String(module) : pathToFileURL(module).href;
  const input = entries.map(({ index, term, data }) => [index, term, Buffer.from(data).toString('base64')]);
  const output = await new Promise<string>((resolve, reject) => {
    const args = [...execArgv, '--input-type=module', '--eval', SCRIPT, SHIFTED_CLOCK, url, name];
    const options = { maxBuffer: 2 ** 28, env: { ...process.env, LC_ALL: LANGUAGE } };
    const child = execFile(process.execPath, args, options, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(error);
    });
    child.stdin!.end(JSON.stringify(input));
  });
  return JSON.parse(output) as { answers: unknown[]; hashes: string[] };
}
