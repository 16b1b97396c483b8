import avsc from 'avsc';

/**
 * The library avsc. It calls `require` for Node's modules, which fails once esbuild has bundled a program as an ES
 * module. So `scripts/build-avsc.mjs` replaces this file in `dist` with one that contains avsc and uses `import`. No
 * other file may import values from avsc.
 */
export const avscLibrary: Pick<typeof avsc, 'Type' | 'types'> = avsc;
