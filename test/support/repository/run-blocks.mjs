// Runs instrumented blocks one after the other, and writes their output to a file. Arguments: the output file, then the
// files to run. Each block has an empty working directory, and 5 ms after it for pending work.
import { mkdirSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';

const [results, ...files] = process.argv.slice(2);
const reports = files.map(() => ({ lines: [], claims: {}, error: undefined }));
globalThis.docs = reports.map(({ lines, claims }) => {
  const print = (...values) => lines.push(format(...values));
  return {
    console: { ...console, log: print },
    claim:
      (i) =>
      (...values) =>
        (claims[i] ??= []).push((print(...values), lines.at(-1))),
  };
});
for (const [i, file] of files.entries()) {
  mkdirSync(`${file}.cwd`);
  process.chdir(`${file}.cwd`);
  try {
    await import(pathToFileURL(file).href);
    await new Promise((resolve) => setTimeout(resolve, 5));
  } catch (error) {
    reports[i].error = String(error?.stack ?? error);
  }
}
writeFileSync(results, JSON.stringify(reports));
process.exit(0);
