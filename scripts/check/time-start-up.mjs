// Measures how long the built package takes to start. Each figure is the median of new processes that take turns.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const ROUNDS = 11;
const cwd = fileURLToPath(new URL('../..', import.meta.url));
const node = (...args) => execFileSync(process.execPath, args, { cwd, encoding: 'utf8' });

/** Without the start of Node. */
function timeImports(...names) {
  const imports = names.map((name) => `await import('${name}');`).join(' ');
  const program = `const begin = performance.now(); ${imports} console.log(String(performance.now() - begin));`;
  return Number(node('--input-type=module', '--eval', program));
}

function timeHelp() {
  const begin = performance.now();
  node('dist/cli/memoir.js', '--help');
  return performance.now() - begin;
}

const rounds = Array.from({ length: ROUNDS }, () => ({
  peers: timeImports('rxjs', 'io-ts'),
  memoir: timeImports('memoir', 'memoir/log/file'),
  help: timeHelp(),
}));
const median = (name) => rounds.map((round) => round[name]).toSorted((a, b) => a - b)[ROUNDS >> 1];
const ratio = (median('memoir') / median('peers')).toFixed(2);
console.log(`import of rxjs and io-ts: ${median('peers').toFixed()} ms`);
console.log(`import of memoir and memoir/log/file: ${median('memoir').toFixed()} ms, ${ratio} times as long`);
console.log(`memoir --help: ${median('help').toFixed()} ms`);
