import { InvalidArgumentError, Option } from 'commander';

/** Options that several commands have. */
export function jsonOption(): Option {
  return new Option('--json', 'print JSON, one value a line');
}

export function definitionsOption(): Option {
  return new Option('--definitions <module>', "the program's definitions, which know what it has renamed or migrated");
}

export function asStoredOption(): Option {
  return new Option('--as-stored', 'show data as they are stored, even if they need a migrate step that is missing');
}

export function recordedOption(): Option {
  return new Option(
    '--recorded',
    'show projections as each release wrote them, even if the definitions recompute them',
  );
}

export function controlOption(): Option {
  return new Option('--control <dir>', "with a URL: the folder of the running program's control socket");
}

export function countOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser(parseCount);
}

function parseCount(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

/** The examples at the end of a command's help: what each does, and the command line. */
export function examples(all: Readonly<Record<string, string>>): string {
  const lines = Object.entries(all).map(([what, command]) => `  # ${what}\n  ${command}`);
  return `\nExamples:\n${lines.join('\n\n')}`;
}

export function parseOffset(text: string): number {
  if (!/^[1-9]\d{0,15}$/.test(text)) throw new InvalidArgumentError('It must be the number of a batch.');
  return Number(text);
}

const SECONDS_MAX = 86_400;

export function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (seconds > 0 && seconds <= SECONDS_MAX) return seconds;
  throw new InvalidArgumentError(`It must be a number of seconds above 0, and at most ${SECONDS_MAX}.`);
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, h: 3_600_000, d: 86_400_000 };

/** Returns ms. There is no unit `m`, which could mean minutes or months. */
export function parseDuration(text: string): number {
  const [, count, unit] = /^([1-9]\d*)([shd])$/.exec(text) ?? [];
  if (unit === undefined) throw new InvalidArgumentError('It must be days, hours or seconds: 30d, 12h or 90s.');
  return Number(count) * UNIT_MS[unit]!;
}
