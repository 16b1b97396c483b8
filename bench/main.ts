// `npm run bench -- peers --smoke` runs bench/peers/main.ts with the other arguments. Without a name, the summary runs.
import { existsSync, readdirSync } from 'node:fs';

const folders = readdirSync(import.meta.dirname).filter((name) => existsSync(`${import.meta.dirname}/${name}/main.ts`));
const programs = new Map([
  ...folders.map((name) => [name, `./${name}/main.js`] as const),
  ['pages', './summary/rewrite-pages.js'],
  ['start-up', '../scripts/check/time-start-up.mjs'],
]);

const hasName = process.argv[2]?.startsWith('-') === false;
const name = hasName ? process.argv.splice(2, 1)[0]! : 'summary';
const program = programs.get(name);
if (program === undefined) {
  console.error(`There is no benchmark "${name}": use one of ${[...programs.keys()].join(', ')}`);
  process.exit(2);
}
await import(program);
