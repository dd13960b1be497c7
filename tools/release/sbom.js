// @ts-check
/** The software bill of materials, in the format CycloneDX 1.5. */
import { sha256, sourceDate } from './files.js';
import { project, version } from './targets.js';

/** @import { Component } from './components.js' */

/**
 * @param {string} name What it describes.
 * @param {readonly Component[]} components
 */
export function sbomOf(name, components) {
  const content = {
    metadata: {
      timestamp: sourceDate().toISOString(),
      component: {
        type: 'application',
        'bom-ref': name,
        name: 'quorate',
        version,
        licenses: [{ expression: project.license }],
      },
    },
    components: components.map(entryOf),
    dependencies: [{ ref: name, dependsOn: components.map(({ purl }) => purl) }],
  };
  // A UUID of version 8, made from the content so that the same release has the same one.
  const uuid = sha256(JSON.stringify(content)).replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-8$3-8$4-$5');
  const head = { bomFormat: 'CycloneDX', specVersion: '1.5', serialNumber: `urn:uuid:${uuid}`, version: 1 };
  return `${JSON.stringify({ ...head, ...content }, null, 2)}\n`;
}

/** @param {Component} component */
function entryOf({ name, version, purl, license, hashes, parts }) {
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    // Scanners know Node by this name.
    ...(name === 'node' && { type: 'application', cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*` }),
    ...(license !== undefined && { licenses: [{ expression: license }] }),
    hashes,
    ...(parts !== undefined && { components: parts.map((part) => ({ type: 'library', ...part })) }),
  };
}
