import { parseArgs } from 'node:util';

export const USAGE = `Reads the history of a git repository into memoir, one commit per transaction, and answers
from there.

  npm start -- [PATH] [option]

PATH is a git repository: a work tree, a folder in one, or a bare repository. The default is the repository of this
example. If there is no git history, a small recorded one is used.

  (no option)          show a tour: a change stream, a new projection's past, and three nodes that agree
  --watch              show the tour, and then follow new commits until Ctrl-C
  --tree POINT         print the tree, with the same bytes as \`git -C PATH ls-tree -r\`
  --diff POINT POINT   print the changed files, with the same bytes as
                       \`git diff-tree -r --no-renames --ignore-submodules=none --name-status\`; also POINT..POINT
  --history FILE       print the commits that changed a file, newest first; FILE is relative to PATH
  --verify N           compare the trees of N random commits with those of git
  --help               print this help

A POINT is a revision of git (HEAD~3, main, v1.0, an id), or an ISO 8601 date with time and time zone, such as
2024-06-15T12:00:00+02:00. A date selects the same commit as \`git rev-list -1 --first-parent --before=DATE\`.

Use npm start -s to print only the result. The exit code is 2 for invalid arguments, and 1 if there is no result or
--verify finds a difference.
`;

/** The parsed arguments. Without a path, the repository of this example is used. */
export type Request = { readonly path: string | undefined } & (
  | { readonly kind: 'help' }
  | { readonly kind: 'tour'; readonly watch: boolean }
  | { readonly kind: 'tree'; readonly point: string }
  | { readonly kind: 'diff'; readonly from: string; readonly to: string }
  | { readonly kind: 'history'; readonly file: string }
  | { readonly kind: 'verify'; readonly count: number }
);

/** Thrown for invalid arguments. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Parses the command line. @throws `UsageError` */
export function parseRequest(args: readonly string[]): Request {
  const { tokens } = tokensOf(args);
  const options = new Map<string, { readonly value: string | undefined; readonly index: number }>();
  const positionals = new Map<number, string>();
  for (const token of tokens) {
    if (token.kind === 'positional') positionals.set(token.index, token.value);
    if (token.kind !== 'option') continue;
    if (options.has(token.name)) throw new UsageError(`${token.rawName} can be used only once`);
    options.set(token.name, { value: token.value, index: token.index + (token.inlineValue === false ? 1 : 0) });
  }
  const [one, another] = [...options.keys()];
  if (one !== undefined && another !== undefined) throw new UsageError(`--${one} and --${another} cannot be combined`);
  const { value = '', index = 0 } = options.get(one ?? '') ?? {};
  const points = one === 'diff' ? pointsOf(value, positionals, index + 1) : undefined;
  const [path, ...more] = positionals.values();
  if (path === '') throw new UsageError('PATH must not be empty');
  if (more.length > 0) throw new UsageError('only one PATH is allowed');
  switch (one) {
    case 'help':
      return { kind: 'help', path };
    case 'tree':
      return { kind: 'tree', path, point: value };
    case 'history':
      return { kind: 'history', path, file: value };
    case 'verify':
      return { kind: 'verify', path, count: countOf(value) };
    case 'diff':
      return { kind: 'diff', path, ...points! };
    default:
      return { kind: 'tour', path, watch: one === 'watch' };
  }
}

function tokensOf(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      tokens: true,
      options: {
        help: { type: 'boolean', short: 'h' },
        watch: { type: 'boolean' },
        tree: { type: 'string' },
        diff: { type: 'string' },
        history: { type: 'string' },
        verify: { type: 'string' },
      },
    });
  } catch (cause) {
    throw new UsageError(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

/** The two points of `A B` or `A..B`. In the first form, B is the next positional argument, and not PATH. */
function pointsOf(value: string, positionals: Map<number, string>, next: number) {
  if (value.includes('...')) throw new UsageError('--diff A...B is not supported: use A..B, or A B');
  const dots = value.indexOf('..');
  // Like in git, a missing point is HEAD.
  if (dots !== -1) return { from: value.slice(0, dots) || 'HEAD', to: value.slice(dots + 2) || 'HEAD' };
  const to = positionals.get(next);
  if (to === undefined) throw new UsageError('--diff needs two commits or dates: A B, or A..B');
  positionals.delete(next);
  return { from: value, to };
}

function countOf(value: string): number {
  if (/^[1-9]\d{0,8}$/.test(value)) return Number(value);
  throw new UsageError(`--verify must be a whole number from 1, got ${JSON.stringify(value)}`);
}
